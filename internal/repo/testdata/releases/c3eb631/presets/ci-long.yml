why: >-
  What takes minutes to show: rare pauses, and memory or latency that grows with the server's uptime. Two servers can carry the
  rate at once, and it fills a small heap well before the middle of the trial. It says nothing of hours or days.
trials: 5
sizes: {duration: 4m}
blocks:
  - why: A light and steady load on a fresh server.
    base: {payload: 256, cpus: apart, arrival: poisson, rate: 1000}
