why: >-
  What the size of the packets costs, and what it brings to give the kernel many packets at once.
trials: 6
levels:
  offload:
    none: {transport.gso: "off", transport.gro: "off"}
    send: {transport.gso: "on", transport.gro: "off"}
    both: {transport.gso: "on", transport.gro: "on"}
blocks:
  - why: Does the rate depend on the size of the packets?
    base: {payload: 4096, batch: 64, transport.mtu_discovery: "false"}
    factors:
      transport.packet_size: [1200, 1320, 1452]
    answers:
      flat: the size of the packets is not the limit
      rises: {if: cpu, then: "each packet costs something, however small it is"}
  - why: Does the rate depend on how many packets the kernel gets at once?
    base: {payload: 4096, batch: 64}
    factors:
      offload: [none, send, both]
    answers:
      flat: system calls are not the limit
      rises: {if: kernel, then: system calls are a large part of the cost}
