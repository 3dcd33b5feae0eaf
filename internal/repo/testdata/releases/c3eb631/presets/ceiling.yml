why: >-
  What share of a minimal relay the broker reaches, on the same transport, sizes and machine. Every row stands beside its
  ceiling, measured in the same sitting; raw and the relays over TLS and TCP say how far the ceiling itself could rise.
trials: 5
blocks:
  - why: Sustained rate, each side in its own process.
    base: {batch: 64, topology: split}
    factors:
      probe: [none, relay]
      payload: [256, 1024, 4096]
  - why: The same bytes to ten subscribers; the relay copies.
    base: {batch: 64, payload: 4096, fanout: 10, topology: split}
    factors:
      probe: [none, relay]
  - why: Acknowledged single messages, against half a round trip through the relay.
    base: {payload: 256, batch: 1, topology: split}
    factors:
      probe: [none, echo-relay]
  - why: One hop, which is comparable on wire bytes alone.
    base: {probe: raw, batch: 64, payload: 4096, topology: split}
  - why: The relay over what QUIC is often held against.
    base: {probe: relay, batch: 64, payload: 4096, topology: split}
    factors:
      transport: [tls, tcp]
