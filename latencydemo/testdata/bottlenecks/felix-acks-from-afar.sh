# want: network-delay
# The publisher waits for the ack of each batch.
measure --load closed --acks per_batch --batch 16 $(either "--link rtt=10ms")
