why: What a system that stores messages adds to a record.
trials: 1
sizes: {duration: 300ms, warmup: 10, idle_timeout: 30s}
blocks:
  - why: A backlog for a group.
    base: {system: jetstream, payload: 1000, rate: 200, backlog: 100kB, group_size: 2}
  - why: A crash.
    base: {system: jetstream, payload: 1000, rate: 200, fault: at=200ms+kill}
