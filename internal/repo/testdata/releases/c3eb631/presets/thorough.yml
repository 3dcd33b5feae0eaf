# The gate for nights and releases: matrix ab --gate thorough. gate.yml explains the keys.
why: >-
  Whether a release is slower or dearer than the one before. It proves the cases and the scouts of the default gate, and has a large
  case for each thing that makes brokers slow: idle connections, churn, many subjects, a full store, no readers, and a longer life.
  One long case scouts for stalls and drift.
grids: [ci-latency, ci-saturate, ci-scouts]
scouts: ci-scouts # proved, because grids names them too
cost_grids: [ci-thorough]
long: ci-long # one pair of four minutes, and more if it looks worse
budget: 45m
early_look: 12 # the fewest pairs of a case, so that a server which is slow in only some starts shows it
memory: true
watch: true
margins:
  p99: {fail: 20%, pass: 30%}
  rss: {fail: 20%, pass: 30%}
  allocated: {fail: 20%, pass: 30%}
