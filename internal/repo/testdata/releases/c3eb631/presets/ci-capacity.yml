why: >-
  The highest rate that the system follows, for a gate of its own: --grid ci-capacity. Each trial begins slowly and doubles
  the rate twice a second, until half of the messages take longer than 5 ms. It shows a dearer message where neither
  the latency of a single one nor the rate of large batches does.
trials: 5
blocks:
  - why: Small messages, one by one, to one subscriber and to ten.
    base: {preset: P1_hash, batch: 1, payload: 256, rate: 10000, ramp: 500ms, acks: none, cpus: apart}
    factors:
      fanout: [1, 10]
