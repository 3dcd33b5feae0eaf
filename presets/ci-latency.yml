why: >-
  The latency that a pull request is judged by: single acknowledged messages of 256 B, to one subscriber and to ten.
  Few and short cases, because a gate buys its certainty with pairs. It shows a change in the path of a message; it
  says nothing of batches, of large payloads or of many publishers. Broker and clients have a processor each, because
  processors of one machine differ in speed when neighbours use them.
trials: 5
blocks:
  - why: p50 and p99 of these are what the gate reads.
    base: {preset: P1_hash, batch: 1, payload: 256, cpus: apart}
    factors:
      fanout: [1, 10]
