why: A case whose pairs run in time slices.
sizes: {duration: 400ms, allow_undersized: true, warmup: 10, idle_timeout: 30s}
blocks:
  - why: Batches.
    base: {payload: 256, batch: 16, load: saturate}
