# want: clients
nats
measure --rate max --slow "*:$(either 1ms 10us)"
