why: A small example of a grid.
trials: 1
sizes: {total: 50, warmup: 10}
blocks:
  - why: Single messages of two sizes.
    sizes: {idle_timeout: 30s}
    base: {preset: P1_hash, batch: 1}
    factors:
      payload: [256, 1024]
