why: >-
  The extreme loads that a gate scouts, most in one short pair. A regression is large in the load that suits it, and then shows
  in the server's CPU time or its rate. The trials are too short for exact figures.
trials: 5
sizes: {allow_undersized: true}
levels:
  scout:
    tiny-messages: {payload: 64, load: saturate}
    tiny-batches: {payload: 64, batch: 256, load: saturate}
    large-messages: {payload: 256KiB, load: saturate}
    huge-messages: {payload: 4MiB, load: saturate}
    small-frames: {payload: 32, batch: 2, fanout: 50, acks: none, load: saturate}
    long-link: {payload: 64KiB, rate: 300, arrival: poisson, overload: true, link: rtt=40ms}
    many-subscribers: {payload: 256, fanout: 200, rate: 40, arrival: poisson}
    many-publishers: {payload: 256, publishers: 100, pub_conns: 100, load: saturate}
    many-streams: {payload: 256, streams: 200, load: saturate}
    several-cpus: {payload: 256, batch: 16, publishers: 8, pub_conns: 8, streams: 8, load: saturate}
    tail: {payload: 256, rate: 2000, arrival: poisson}
    stalled-subscriber: {payload: 16KiB, fanout: 3, rate: 700, stall: '0.0:0s:2500ms', overload: true, arrival: poisson}
    many-connections: {payload: 256, rate: 200, churn: 100, arrival: poisson}
    idle-clients: {payload: 256, rate: 1000, idle_conns: 1000, arrival: poisson}
    replies: {payload: 256, reply: true, inflight: 16}
    groups: {payload: 256, group_size: 20, load: saturate}
    backlog: {payload: 1KiB, backlog: 20MB}
    production-burst: {payload: 100, burst: 50000, policy: production}
    production-steady: {payload: 256, fanout: 2, rate: 2000, arrival: poisson, policy: production}
blocks:
  - why: What each publish costs.
    sizes: {warmup: 0, duration: 150ms}
    base: {scout: tiny-messages, cpus: apart}
  - why: What each message of a long batch costs, and the memory that stays after very many of them.
    sizes: {warmup: 0, duration: 150ms}
    base: {scout: tiny-batches, cpus: apart}
  - why: What each byte costs.
    sizes: {warmup: 0, duration: 150ms}
    base: {scout: large-messages, cpus: apart}
  - why: Costs that grow faster than the size of a message.
    sizes: {warmup: 0, duration: 150ms}
    base: {scout: huge-messages, cpus: apart}
  - why: What each write to a subscriber costs, where many small ones could be joined.
    sizes: {warmup: 0, duration: 150ms}
    base: {scout: small-frames, cpus: apart}
  - why: Windows that suffice on loopback. This load needs 800 kB in flight.
    sizes: {warmup: 500ms, duration: 500ms}
    base: {scout: long-link, cpus: apart}
  - why: What each subscriber of a stream costs.
    sizes: {warmup: 5, duration: 500ms}
    base: {scout: many-subscribers, cpus: apart}
  - why: Publishers that compete for one stream. Their lead takes a moment to open.
    sizes: {warmup: 300ms, duration: 150ms}
    base: {scout: many-publishers, cpus: apart}
  - why: What it costs to find a stream. A connection of Felix for each would take longer to open than the trial measures.
    when: {felix: true}
    sizes: {warmup: 0, duration: 150ms}
    base: {scout: many-streams, cpus: apart, sub_conns: 4}
  - why: The same for the other systems, most of which have a connection for each subscriber.
    when: {felix: false}
    sizes: {warmup: 0, duration: 150ms}
    base: {scout: many-streams, cpus: apart}
  - why: Locks, false sharing and lost parallelism, which cost nothing on one CPU. With four cores or more, a gate proves this case.
    sizes: {warmup: 0, duration: 300ms}
    base: {scout: several-cpus, cpus: several}
  - why: Pauses, which a closed loop hides.
    sizes: {warmup: 100ms, duration: 1200ms}
    base: {scout: tail, cpus: apart}
  - why: Two sound subscribers beside one that misses more than its socket or its receive window holds.
    sizes: {warmup: 100ms, duration: 2500ms}
    base: {scout: stalled-subscriber, cpus: apart}
  - why: What a client costs, and the memory that stays after it has left.
    sizes: {warmup: 100ms, duration: 1s}
    base: {scout: many-connections, cpus: apart}
  - why: Work or memory that grows with the connections, and is too small to show in the crowded case.
    sizes: {warmup: 100ms, duration: 400ms}
    base: {scout: idle-clients, cpus: apart}
  - why: Requests and their answers.
    sizes: {warmup: 100ms, duration: 500ms}
    base: {scout: replies, cpus: apart}
  - why: What it costs to choose a member of a group.
    when: {groups: true}
    sizes: {warmup: 0, duration: 150ms}
    base: {scout: groups, cpus: apart}
  - why: Reading what the server has stored.
    when: {backlog: true}
    sizes: {warmup: 100ms}
    base: {scout: backlog, cpus: apart}
  - why: Whether a subscriber that keeps up gets a whole burst of single messages from the queues that Felix ships with.
    when: {felix: true}
    sizes: {warmup: 0}
    base: {scout: production-burst, cpus: apart}
  - why: The code that only those queues use, under a load that they must carry without a loss.
    when: {felix: true}
    sizes: {warmup: 50ms, duration: 200ms}
    base: {scout: production-steady, cpus: apart}
