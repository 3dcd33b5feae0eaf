why: >-
  The case of latencydemo without flags: the latency of single acknowledged messages. matrix run --set varies it.
  Five trials, which is enough to see whether they agree.
trials: 5
blocks:
  - why: One message at a time, to one subscriber.
    base: {payload: 256}
