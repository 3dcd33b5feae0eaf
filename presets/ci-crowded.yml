why: >-
  What a crowd costs the server, at a fixed rate: idle connections, clients that come and go and, as far as the system has them,
  many subjects under one wildcard and a store at its limit. A system that stores also gets a case without readers. It shows
  work or memory that grows with any of these, but not which of them it is. Connecting takes longer than measuring, so
  the scout idle-clients has the larger crowd.
trials: 5
sizes: {duration: 1s}
blocks:
  - why: The crowd of Felix. A connection over QUIC costs each side milliseconds, so the churn is low.
    when: {felix: true}
    sizes: {warmup: 100ms, duration: 500ms}
    base: {payload: 256, cpus: apart, arrival: poisson, rate: 1000, idle_conns: 200, churn: 25}
  - why: The crowd of another system without subjects.
    when: {subjects: false, felix: false}
    base: {payload: 256, cpus: apart, arrival: poisson, rate: 1000, idle_conns: 200, churn: 25}
  - why: The crowd of a system with subjects.
    when: {subjects: true, limit: false}
    sizes: {duration: 500ms}
    base: {payload: 256, cpus: apart, arrival: poisson, rate: 1000, idle_conns: 200, churn: 100, subjects: 3000}
  - why: The crowd of a system that can keep one message for each subject, so that every write removes one.
    when: {subjects: true, limit: true}
    base: {payload: 256, cpus: apart, arrival: poisson, rate: 1000, idle_conns: 200, churn: 25, subjects: 10000}
  - why: A store that nobody reads. It gets more bytes than a fresh server has memory, so that keeping them shows.
    when: {stores: true}
    base: {payload: 32KiB, cpus: apart, arrival: poisson, rate: 1000, fanout: 0}
