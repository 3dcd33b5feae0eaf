# want: clients
# One of three subscribers reads slowly, and the broker drops what it cannot take.
export FELIX_CLIENT_SUB_QUEUE_POLICY=block
length=(--duration 3s)
measure --policy production --fanout 3 --rate 20000 --payload 1024 --batch 16 --overload --slow "0.1:$(either 5MB 500MB)"
