# want: network-bandwidth
measure --rate max --payload 4KiB --link "rtt=2ms$(either ,rate=20mbit)"
