# Measures a whole grid beside a base: matrix ab BASE --gate history --grid GRID. gate.yml explains the keys.
why: >-
  The ratio of every case to a fixed base, from which sessions of different days and machines can be compared.
grids: [quick]
pairs: 12               # of every case, also after a regression and for identical builds
margins:
  p99: {fail: 20%, pass: 30%}
allow_missing: [p99]    # a grid may have trials that are too short for it
on_inconclusive: pass   # the figures are the purpose, and a noisy case cannot be proved in so few pairs
