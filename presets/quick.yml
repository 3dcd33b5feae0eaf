why: >-
  Is this build in order, and about how fast is it here: latency and throughput with one publisher, in a few minutes.
  Five trials, so that a slow mode shows. How publishers share the work is not in it.
trials: 5
blocks:
  - why: Latency of single acknowledged messages, alone and to ten subscribers.
    base: {preset: P1_hash, batch: 1}
    factors:
      payload: [256, 4096]
      fanout: [1, 10]
  - why: Sustained rate of small and of large messages.
    base: {preset: P1_hash, batch: 64, fanout: 1}
    factors:
      payload: [256, 4096]
  - why: The same bytes to ten subscribers, where delivery is what costs.
    base: {preset: P1_hash, batch: 64, fanout: 10, payload: 4096}
