why: >-
  What each ingredient of ci-crowded costs the server alone and in a larger amount, and what all of them cost over a longer life.
  It shows costs that are too small, or grow too slowly, for ci-crowded. It says nothing of hours or days.
trials: 5
sizes: {duration: 2s}
blocks:
  - why: Idle connections.
    base: {preset: P1_hash, batch: 1, payload: 256, cpus: apart, rate: 1000, idle_conns: 3000}
  - why: Clients that come and go, beside a load that costs less than they do.
    base: {preset: P1_hash, batch: 1, payload: 256, cpus: apart, rate: 500, churn: 200}
  - why: Many subjects under one wildcard.
    when: {subjects: true}
    base: {preset: P1_hash, batch: 1, payload: 256, cpus: apart, rate: 8000, subjects: 100000}
  - why: A store in which every write removes a message.
    when: {subjects: true, limit: true}
    base: {preset: P1_hash, batch: 1, payload: 256, cpus: apart, rate: 8000, subjects: 20000, fanout: 0}
  - why: A store that nobody reads.
    when: {stores: true}
    base: {preset: P1_hash, batch: 1, payload: 4096, cpus: apart, rate: 8000, fanout: 0}
  - why: A server that has lived through thousands of clients, for a system without subjects.
    when: {subjects: false}
    sizes: {duration: 20s}
    base: {preset: P1_hash, batch: 1, payload: 256, cpus: apart, rate: 2000, idle_conns: 1000, churn: 100}
  - why: The same for a system with subjects.
    when: {subjects: true}
    sizes: {duration: 20s}
    base: {preset: P1_hash, batch: 1, payload: 256, cpus: apart, rate: 2000, idle_conns: 1000, churn: 100, subjects: 10000}
