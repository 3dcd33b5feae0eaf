# want: network-delay
as=() # only root can emulate a link for TCP
measure --system jetstream --inflight 1 $(either "--link rtt=20ms")
