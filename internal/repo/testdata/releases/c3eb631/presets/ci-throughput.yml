why: >-
  The throughput that each night is judged by: floods of batches of 64 messages of 4 KiB, to one subscriber, where the
  path from publisher to subscriber is the limit, and to ten, where delivery is. It shows a change in rate and in CPU
  per byte, and slow modes of full queues; its percentiles are queueing delay and are not judged.
trials: 5
blocks:
  - why: Delivered bytes/s and CPU seconds per GB of these are what the gate reads.
    base: {preset: P1_hash, batch: 64, payload: 4096}
    factors:
      fanout: [1, 10]
