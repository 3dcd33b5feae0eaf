why: >-
  Whether the length of the queues is the limit. Short queues let a reader wait for data. In long ones, data lies so long
  that it has left the processor's cache when it is sent.
trials: 6
blocks:
  - why: Does the rate depend on how much a client may have under way?
    base: {payload: 4096, batch: 64}
    factors:
      client.publish_inflight_bytes: [256KiB, 512KiB, 1MiB, 4MiB, 16MiB]
    answers:
      flat: the client's queue is not the limit
      rises: {if: idle, then: a short queue in the client lets the broker wait}
      falls: {if: cpu, then: a long queue in the client costs more than it brings}
  - why: Does the rate depend on how many batches wait for a subscriber?
    base: {payload: 1024, batch: 16}
    factors:
      broker.subscriber_queue_capacity: [4, 32, 256]
    answers:
      flat: the subscriber's queue is not the limit
      rises: {if: idle, then: a short queue lets the subscriber wait}
      falls: {if: cpu, then: a long queue for a subscriber costs more than it brings}
