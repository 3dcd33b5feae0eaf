why: >-
  What each ingredient of ci-crowded costs the server alone and in a larger amount, and what all of them cost over a longer life.
  It shows costs that are too small, or grow too slowly, for ci-crowded. It says nothing of hours or days.
trials: 5
sizes: {duration: 2s}
blocks:
  - why: Idle connections.
    base: {payload: 256, cpus: apart, arrival: poisson, rate: 1000, idle_conns: 3000}
  - why: Clients that come and go, beside a light load. A server that is too slow for so many gets half of them.
    base: {payload: 256, cpus: apart, arrival: poisson, rate: 400, churn: 100}
  - why: Many subjects under one wildcard.
    when: {subjects: true}
    sizes: {warmup: 15000} # so that the server has seen every subject
    base: {payload: 256, cpus: apart, arrival: poisson, rate: 3000, subjects: 15000}
  - why: A reader of many stored subjects that bursts keep behind.
    when: {subjects: true, stores: true}
    base: {payload: 256, cpus: apart, arrival: poisson, rate: 8000, batch: 1024, subjects: 200}
  - why: A store in which every write removes a message.
    when: {subjects: true, limit: true}
    base: {payload: 256, cpus: apart, arrival: poisson, rate: 1000, subjects: 20000, fanout: 0}
  - why: A store that nobody reads.
    when: {stores: true}
    base: {payload: 32KiB, cpus: apart, arrival: poisson, rate: 1500, fanout: 0}
  - why: A server that has lived through hundreds of clients, for a system without subjects.
    when: {subjects: false}
    sizes: {duration: 20s}
    base: {payload: 256, cpus: apart, arrival: poisson, rate: 1000, idle_conns: 1000, churn: 25}
  - why: The same for a system with subjects.
    when: {subjects: true}
    sizes: {duration: 20s}
    base: {payload: 256, cpus: apart, arrival: poisson, rate: 1000, idle_conns: 1000, churn: 50, subjects: 10000}
