why: A gate with a guard, which may stop after any pair.
grids: [grid.yml]
only: [payload=256]
alpha: 0.5
metrics: [p50_ns]
guards: [p50 at payload=256]
sentinel_optional: true
