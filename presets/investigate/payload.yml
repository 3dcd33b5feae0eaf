why: >-
  Whether bytes or messages are the limit. Every batch has 256 KiB, so only the number of messages in it changes.
trials: 6
levels:
  size:
    2KiB: {payload: 2048, batch: 128}
    4KiB: {payload: 4096, batch: 64}
    8KiB: {payload: 8192, batch: 32}
    16KiB: {payload: 16384, batch: 16}
    32KiB: {payload: 32768, batch: 8}
blocks:
  - why: Does the rate depend on the size of the messages, if a batch always has as many bytes?
    factors:
      size: [2KiB, 4KiB, 8KiB, 16KiB, 32KiB]
    answers:
      flat: the limit is per byte, not per message
      rises: {if: cpu, then: "each message costs something, however small it is"}
      falls: {if: cpu, then: large messages cost more than their bytes}
