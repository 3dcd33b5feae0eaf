why: The three cases in which the README compares Felix with NATS.
blocks:
  - why: As fast as the subscriber takes the messages.
    base: {load: saturate, acks: none, topology: split, batch: 64}
    factors:
      payload: [64, 4096]
  - why: One message at a time, each after the ack and the deliveries of the one before.
    sizes: {total: 4000}
    base: {payload: 256, batch: 1, acks: per_message, topology: split, awake: "on"}
