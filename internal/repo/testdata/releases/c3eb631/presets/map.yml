why: >-
  Where one system beats another: the rate from small to large messages, alone and in batches, and the latency of a lone
  message. Pair it, as in matrix ab --grid map --base-set system=nats --head-set system=felix --unequal --looks 12. Every
  case names its acks, because the default differs between systems.
trials: 5
blocks:
  - why: As fast as the subscribers take the messages.
    base: {load: saturate, acks: none, topology: split}
    factors:
      batch: [1, 64]
      fanout: [1, 10]
      payload: [64, 256, 1024, 4096]
  - why: One message at a time, each after the ack of the one before.
    base: {payload: 256, batch: 1, load: closed, acks: per_message, topology: split, awake: "on"}
    factors:
      fanout: [1, 10]
  - why: Messages on a schedule, with pauses between them.
    sizes: {duration: 1500ms}
    base: {payload: 256, batch: 1, rate: 2000, acks: none, topology: split, awake: "on"}
    factors:
      fanout: [1, 10]
