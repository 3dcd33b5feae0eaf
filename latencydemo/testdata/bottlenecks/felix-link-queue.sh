# want: network-loss
# The queue of the link holds a thirtieth of what is under way in a round trip.
measure --rate max --payload 4KiB --link "rtt=20ms,rate=100mbit$(either ,queue=8KiB)"
