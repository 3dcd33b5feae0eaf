# The sd of log(head/base) of equal arms on this machine. In a gate's file it is the least margin of each metric.
noise_floor:
  "p50_ns": 0.42288
  "payload=256 batch=1 fanout=1 load=closed acks=per_message: p50_ns": 0.42288
