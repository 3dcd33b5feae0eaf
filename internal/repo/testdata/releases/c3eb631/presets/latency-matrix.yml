why: >-
  How the latency and the throughput of a lossless broker depend on payload, batch, fanout, and the number and sharding
  of publishers. Five trials on one machine cannot show percentiles beyond p99, or differences of a few per cent.
trials: 5
blocks:
  - why: >-
      Single acknowledged messages in a closed loop: the latency of a message. Eight publishers keep two cores busy,
      and theirs is the latency of a loaded system.
    base: {batch: 1}
    factors:
      payload: [0, 256, 1024, 4096]
      fanout: [1, 10]
      preset: [P1_hash, P2_hash, P4_hash, P8_hash, P8_hash_1stream, P8_rr, P8_rrN]
  - why: >-
      Unacknowledged batches as fast as they go: the sustained rate. The percentiles are queueing delay.
    base: {batch: 64}
    factors:
      payload: [0, 256, 1024, 4096]
      fanout: [1, 10]
      preset: [P1_hash, P2_hash, P4_hash, P8_hash, P8_hash_1stream, P8_rr, P8_rrN]
  - why: >-
      What publishing as JSON costs. Delivery is binary in any case, so one publisher and one subscriber show all of
      it, against the same cases in binary.
    base: {encoding: json, fanout: 1, preset: P1_hash}
    factors:
      payload: [0, 256, 1024, 4096]
      batch: [1, 64]
