why: The charts of docs/reference/grids.md and docs/reference/broker.md.
trials: 5
blocks:
  - why: The subscriber carries 20 MB/s; 10, 50, 100, 200 and 400 % of that are offered.
    sizes: {duration: 4s}
    base: {overload: true, policy: production, payload: 1024, batch: 16, slow: '*:20MB', client.client_sub_queue_policy: block}
    factors:
      rate: [1953, 9766, 19531, 39063, 78125]
  - why: Single messages, to one subscriber and to ten.
    base: {payload: 256, batch: 1}
    factors:
      fanout: [1, 10]
