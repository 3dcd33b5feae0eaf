why: >-
  Which change makes this case faster, which harms it, and which ones are ruled out.
trials: 60
# The duration is that of a trial in slices. A latency gets a second, and any other rate its automatic length.
sizes: {duration: 300ms, warmup: 200ms}
blocks:
  - why: The case, unless flags describe another.
    base: {payload: 4096, batch: 64}
investigation:
  budget: 9m30s
  # If the case sets one of these factors, or any setting, its default is a suspect too.
  undo: [procs, cpus, topology, profile, timer_slack, awake, encoding, sharding, pub_conns, pub_streams_per_conn, sub_conns,
    inflight, lead, trace_every, conn_stats]
  # x4 is four times the level of the case.
  suspects:
    - length of the run: {duration: default}
    - length of the run: {total: default}
    - threads: {procs: 1}
    - threads: {procs: 2}
    - processes: {topology: split}
    - shards: {broker.core_shards: 2}
    - publishers: {publishers: x4}
    - streams: {streams: x4}
    # A further connection stays idle unless it has a publisher and a stream of its own.
    - connections: {pub_conns: x4, publishers: x4, streams: x4}
    - batches: {batch: x4}
    # The least of these three limits ends a frame.
    - frames: {broker.event_batch_max_bytes: 1MiB, broker.event_batch_max_events: 256, broker.fanout_batch_size: 256}
    - bytes under way: {client.publish_inflight_bytes: 1MiB}
    - receive gate: {transport.recv_gate_bytes: 60KiB}
    - publisher's queue: {client.publish_inflight_bytes: 16MiB, client.publish_queue_depth: 256}
    - ingress queue: {broker.pub_conn_inflight_bytes: 64MiB, broker.pub_queue_depth: 256}
    - subscriber's queue: {broker.subscriber_queue_capacity: 4096}
    - writer's queue: {broker.subscriber_lane_queue_depth: 1024}
    - receiver's queue: {client.client_sub_queue_capacity: 4096}
    - stream window: {transport.stream_recv_window: 64MiB}
    - connection window: {transport.conn_recv_window: 256MiB}
    - replay ring: {broker.log_capacity: 16}
    - socket buffers: {transport.udp_recv_buffer: 32MiB, transport.udp_send_buffer: 32MiB}
    - packet size: {transport.packet_size: 1452}
    - offload: {transport.gso: "off", transport.gro: "off"}
    - tracing: {trace_every: 0}
  # The changes of a group point the same way, so that one cannot hide another. The other suspects can harm, and go alone.
  groups:
    more in parallel: [publishers, streams, connections]
    less work: [frames, replay ring, packet size, tracing]
    less under way: [bytes under way, receive gate]
    more room: [publisher's queue, ingress queue, subscriber's queue, writer's queue, receiver's queue, stream window,
      connection window, socket buffers]
  fixed_in_quic: [the frequency of ACKs, the congestion window, pacing, packets above 1452 B, a collapse of the MTU,
    the copy in each read, I/O threads]
