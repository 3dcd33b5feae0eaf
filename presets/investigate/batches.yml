why: >-
  What it brings to send small messages together, in the client and in the broker.
trials: 6
blocks:
  - why: Does the rate depend on how many messages a publisher sends at once?
    base: {payload: 256, load: flood}
    factors:
      batch: [1, 4, 16, 64, 256]
    answers:
      flat: batches bring nothing here
      rises: {if: cpu, then: "each batch costs something, however small it is"}
      peaks: batches beyond the best size bring nothing more
  - why: Does the rate depend on how many bytes the broker joins for a subscriber?
    base: {payload: 256, batch: 4, load: flood}
    factors:
      broker.event_batch_max_bytes: [1KiB, 8KiB, 64KiB]
    answers:
      flat: the size of the broker's frames is not the limit
      rises: {if: cpu, then: "each frame costs something, however small it is"}
      falls: {if: idle, then: the broker waits too long for further messages}
