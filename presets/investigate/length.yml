why: >-
  Whether the length of a run changes its rate. A short run measures how fast buffers fill, and how a connection begins.
trials: 6
sizes: {allow_undersized: true}
blocks:
  - why: Does the rate depend on how long the run is?
    base: {payload: 4096, batch: 64}
    factors:
      total: [8192, 65536, 262144, 1048576]
    answers:
      flat: these runs are long enough
      falls: {if: buffers, then: the short runs only measured how fast buffers fill}
      rises: {if: cwnd, then: the short runs also measured how the connection begins}
