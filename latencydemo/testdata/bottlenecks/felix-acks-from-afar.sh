# want: network-delay
# The publisher waits for the ack of each batch.
measure --load closed --batch 16 $(either "--link rtt=10ms")
