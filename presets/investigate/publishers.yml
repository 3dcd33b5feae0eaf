why: >-
  Whether more publishers or more connections raise the rate. If they do, a single one was the limit, and not the machine.
trials: 6
blocks:
  - why: Does the rate depend on how many publishers share a connection?
    base: {payload: 1024, batch: 64}
    factors:
      publishers: [1, 2, 4]
    answers:
      flat: one publisher is enough
      rises: {if: idle, then: a single publisher is the limit}
      falls: {if: cpu, then: "publishers get in each other's way"}
  - why: Does the rate depend on how many connections eight publishers use?
    base: {payload: 1024, batch: 64, publishers: 8, streams: 8, pub_streams_per_conn: 2}
    factors:
      pub_conns: [1, 2, 4]
    answers:
      flat: a single connection is not the limit
      rises: {if: idle, then: a single connection is the limit}
      falls: {if: cpu, then: further connections only cost processor time}
