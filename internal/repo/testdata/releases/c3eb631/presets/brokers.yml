why: >-
  The same cases for every system that latencydemo can drive. Compare figures only between systems with equal guarantees;
  the column guarantee has them.
trials: 5
if_installed: true
blocks:
  - why: Latency of single acknowledged messages, to one subscriber and to ten.
    base: {payload: 256}
    factors:
      system: [felix, nats, jetstream, mqtt, redis, redis-streams, kafka, rabbitmq]
      fanout: [1, 10]
  - why: Latency at a fixed rate that every system can carry.
    base: {payload: 1024, rate: 2000}
    factors:
      system: [felix, nats, jetstream, mqtt, redis, redis-streams, kafka, rabbitmq]
  - why: Sustained rate of small and large messages. A flood would only fill the memory of a server without backpressure.
    base: {batch: 64, load: saturate}
    factors:
      system: [felix, nats, jetstream, mqtt, redis, redis-streams, kafka, rabbitmq]
      payload: [256, 4096]
