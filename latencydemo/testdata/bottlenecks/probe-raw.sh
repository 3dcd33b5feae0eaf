# want: clients machine
# There is no server, so the publisher and the subscriber are the limit.
measure probe raw
