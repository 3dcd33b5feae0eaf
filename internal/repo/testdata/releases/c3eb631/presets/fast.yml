why: >-
  The two shapes that charts are drawn of, against payload, with five of the publisher presets: latency of single
  messages and the sustained rate of batches, one subscriber each. It shows the form of the curves.
trials: 5
blocks:
  - why: Latency of single acknowledged messages.
    base: {batch: 1, fanout: 1}
    factors:
      payload: [0, 256, 1024, 4096]
      preset: [P1_hash, P4_hash, P8_hash, P8_hash_1stream, P8_rr]
  - why: Sustained rate of batches.
    base: {batch: 64, fanout: 1}
    factors:
      payload: [0, 256, 1024, 4096]
      preset: [P1_hash, P4_hash, P8_hash, P8_hash_1stream, P8_rr]
