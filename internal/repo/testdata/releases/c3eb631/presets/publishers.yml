# Publisher presets: who publishes, over how many connections and QUIC streams, to how many logical streams. A grid
# names them as levels of the factor preset.
preset:
  # One of everything: the shape in which nothing can be shared out, so that it shows the cost of the path itself.
  P1_hash: {publishers: 1, pub_conns: 1, pub_streams_per_conn: 1, streams: 1, sharding: hash_stream}
  P2_hash: {publishers: 2, pub_conns: 1, pub_streams_per_conn: 2, streams: 2, sharding: hash_stream}
  P4_hash: {publishers: 4, pub_conns: 2, pub_streams_per_conn: 2, streams: 4, sharding: hash_stream}
  P8_hash: {publishers: 8, pub_conns: 4, pub_streams_per_conn: 2, streams: 8, sharding: hash_stream}
  # Eight publishers of one logical stream. By hash it lives on one QUIC stream and the others stay idle; rr uses
  # all eight and gives up the order.
  P8_hash_1stream: {publishers: 8, pub_conns: 4, pub_streams_per_conn: 2, streams: 1, sharding: hash_stream}
  P8_rr: {publishers: 8, pub_conns: 4, pub_streams_per_conn: 2, streams: 1, sharding: rr}
  P8_rrN: {publishers: 8, pub_conns: 4, pub_streams_per_conn: 2, streams: 8, sharding: rr}
