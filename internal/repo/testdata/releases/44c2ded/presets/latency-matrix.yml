why: >-
  Everything that payload, batch, fanout and the number and sharding of publishers do to latency and throughput, at
  default settings. It can show where a figure comes from: which factor moves it, and how factors act together. It
  cannot show tails beyond p99, nor differences of a few per cent: five trials of one machine do not hold them.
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
      Unacknowledged batches as fast as they go: the sustained rate. The percentiles are queueing delay. So many
      deliveries are allowed that small messages to ten subscribers are sized by bytes too, and not cut short.
    # A run must publish four times its backlog. With eight streams the buffers hold up to 330 MB, which makes
    # 410 million deliveries of 32 B to ten subscribers.
    sizes: {max_deliveries: 600000000}
    base: {batch: 64}
    factors:
      payload: [0, 256, 1024, 4096]
      fanout: [1, 10]
      preset: [P1_hash, P2_hash, P4_hash, P8_hash, P8_hash_1stream, P8_rr, P8_rrN]
  - why: >-
      What publishing as JSON costs. Delivery is binary in any case, so one publisher and one subscriber show all of
      it, against the same cases in binary.
    sizes: {max_deliveries: 600000000}
    base: {encoding: json, fanout: 1, preset: P1_hash}
    factors:
      payload: [0, 256, 1024, 4096]
      batch: [1, 64]
