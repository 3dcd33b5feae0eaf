# want: clients
# One of three subscribers stops reading, and the lossless broker holds up the others. Packets are lost when it reads again.
length=(--duration 3s)
measure --fanout 3 --rate 20000 --payload 1024 --batch 16 --overload --stall "0.1:500ms:$(either 4s 1ms)"
