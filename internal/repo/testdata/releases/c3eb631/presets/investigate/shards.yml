why: >-
  Whether core shards pay on this machine. A shard is a thread that does the fan-out of a fixed set of streams, so shards can
  only help with several streams, and with cores to spare for QUIC and the clients.
trials: 6
blocks:
  - why: Does the rate of one stream depend on the shards?
    base: {payload: 256, batch: 4, load: saturate, streams: 1, publishers: 1, pub_conns: 1}
    factors:
      broker.core_shards: [0, 2, 4]
    answers:
      flat: shards gain nothing for one stream
      rises: shards pay for one stream
      falls: shards cost more than they gain for one stream
  - why: Does the rate of 8 streams depend on the shards?
    base: {payload: 256, batch: 4, load: saturate, streams: 8, publishers: 8, pub_conns: 8}
    factors:
      broker.core_shards: [0, 2, 4]
    answers:
      flat: shards gain nothing for 8 streams
      rises: shards pay for 8 streams
      falls: shards cost more than they gain for 8 streams
  - why: Does the rate of 64 streams depend on the shards?
    base: {payload: 256, batch: 4, load: saturate, streams: 64, publishers: 64, pub_conns: 64}
    factors:
      broker.core_shards: [0, 2, 4]
    answers:
      flat: shards gain nothing for 64 streams
      rises: shards pay for 64 streams
      falls: shards cost more than they gain for 64 streams
