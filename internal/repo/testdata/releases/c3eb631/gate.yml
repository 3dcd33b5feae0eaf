why: A small example of a gate.
grids: [grid.yml]
only: [payload=256]
looks: [6]
alpha: 0.05
fail_margin: 0.05
pass_margin: 0.10
max_dropped: 0.20
metrics: [p50_ns]
on_inconclusive: neutral
sentinel_optional: true
noise_floor: {p50_ns: 0.02}
