# want: receive-queue link-emulator
# Over a long path, packets come in bursts that overflow the queue of quic-go. A window needs the automatic warm-up to grow.
length=(--duration 2s)
measure --rate max --payload 4096 --batch 64 $(either "--link rtt=10ms")
