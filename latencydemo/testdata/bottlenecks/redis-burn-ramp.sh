# want: server-cpu
# Without the cause, the ramp reaches rates at which a short lag of the subscriber exceeds the default limit of its buffer.
LD_PRELOAD=$(after_read "burn(800)") redis --client-output-buffer-limit 'pubsub 0 0 0'
measure --payload 4KiB --rate 1000 --ramp 500ms --duration 8s
