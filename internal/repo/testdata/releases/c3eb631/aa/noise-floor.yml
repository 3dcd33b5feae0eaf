# The noise of this machine: the standard deviation of log(head/base) when both are the same build.
noise_floor:
  "p50_ns": 0.88093
  "payload=256 batch=1 fanout=1 load=closed acks=per_message awake=on: p50_ns": 0.88093
