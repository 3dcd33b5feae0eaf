why: What further kinds of run add to a record.
trials: 1
sizes: {warmup: 10, idle_timeout: 30s}
blocks:
  - why: Round trips.
    sizes: {total: 50}
    base: {system: nats, payload: 256, reply: true}
  - why: Consuming alone.
    base: {system: jetstream, payload: 1000, backlog: 1MB}
  - why: A crowd.
    sizes: {duration: 300ms}
    base: {system: nats, payload: 256, rate: 200, idle_conns: 10, churn: 25}
