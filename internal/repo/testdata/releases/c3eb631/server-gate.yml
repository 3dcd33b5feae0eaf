why: A gate with margins, limits and memory.
grids: [server-grid.yml]
looks: [8]
alpha: 0.5
max_dropped: 0.8
retire: true
memory: true
margins:
  cpu: {fail: 200%, pass: 300%}
  rss: 50%
limits:
  - rss < 2GB at payload=256
sentinel_optional: true
