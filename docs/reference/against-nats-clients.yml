why: Felix against NATS with many clients that send single messages.
blocks:
  - why: 80 publishers, each with a connection, a stream and a subscriber of its own.
    sizes: {warmup: 1s, duration: 2s}
    base: {payload: 256, acks: none, streams: 80, publishers: 80, pub_conns: 80, load: saturate}
  - why: 200 such publishers, with small messages.
    sizes: {warmup: 1s, duration: 2s}
    base: {payload: 64, acks: none, streams: 200, publishers: 200, pub_conns: 200, load: saturate}
  - why: 800 publishers. The lead is fixed, because their rate depends on it.
    sizes: {warmup: 2s, duration: 8s}
    base: {payload: 256, acks: none, streams: 800, publishers: 800, pub_conns: 800, load: saturate, lead: 32MB}
  - why: 80 publishers at a fixed rate, at which the clients of both systems are less than half busy.
    sizes: {duration: 1500ms}
    base: {payload: 256, acks: none, streams: 80, publishers: 80, pub_conns: 80, rate: 1500}
  - why: One publisher, and 100 subscribers.
    sizes: {duration: 1500ms}
    base: {payload: 256, acks: none, fanout: 100, rate: 200}
