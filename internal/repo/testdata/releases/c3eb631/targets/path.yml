broker: mqtt://127.0.0.1:1
stream: plant/7
sub_broker: nats://127.0.0.1:2
sub_stream: plant.7
