why: >-
  The throughput that a pull request is judged by: batches of 16 messages of 4 KiB, as fast as the subscribers take them, to
  one subscriber and to ten. The backlog stays small, so the trials of a pair can share the machine in slices and see the
  same speed of it. It shows a change in rate and in CPU per byte; it says nothing of full queues, which ci-throughput has.
trials: 5
blocks:
  - why: Delivered bytes/s and CPU seconds per GB of these are what the gate reads.
    base: {preset: P1_hash, batch: 16, payload: 4096, load: saturate, cpus: apart}
    factors:
      fanout: [1, 10]
