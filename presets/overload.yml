why: >-
  What happens when more is offered than can be carried: where a message waits, where it is dropped, what the others
  notice. Capacity is held down by slow and stalled subscribers, so that the same scenarios mean the same on every
  machine. Marked overload: to be pushed back is what is to be seen, and no fault. Nothing here shows how fast the broker is.
trials: 5
blocks:
  - why: >-
      400 small unacked messages at once. Production, each is through or dropped at a named checkpoint; lossless, all
      are through. A broker whose subscribers keep up executes them as they are read, and drops none.
    base: {overload: true, burst: 400, payload: 1024, batch: 1}
    factors:
      policy: [production, lossless]
  - why: The same with 400 large batches, of which checkpoint 3, which counts bytes, holds fewer than 4 has places.
    base: {overload: true, burst: 25600, payload: 4096, batch: 64}
    factors:
      policy: [production, lossless]
  - why: >-
      The subscriber carries 20 MB/s; 10, 50, 100, 200 and 400 % of that are offered. Delivered must not fall beyond 100 %,
      and what is delivered is no later than the queues are long. The client blocks, so that these are the broker's queues.
    sizes: {duration: 8s}
    base: {overload: true, policy: production, payload: 1024, batch: 16, slow: '*:20MB', client.client_sub_queue_policy: block}
    factors:
      rate: [1953, 9766, 19531, 39063, 78125]
  - why: Ten subscribers that keep up, the measure for the next block.
    sizes: {duration: 8s}
    base: {overload: true, payload: 1024, batch: 16, fanout: 10, rate: 4000}
    factors:
      policy: [production, lossless]
  - why: >-
      One of ten stops reading for five seconds. The other nine must not notice it; lossless, they do once its queues are
      full, and nobody loses anything.
    sizes: {duration: 8s}
    base: {overload: true, payload: 1024, batch: 16, fanout: 10, rate: 4000, stall: '0.0:1s:5s'}
    factors:
      policy: [production, lossless]
  - why: The subscriber of one stream stops reading, beside five streams that go on while the byte budgets have room.
    sizes: {duration: 8s}
    base: {overload: true, policy: lossless, payload: 1024, batch: 4, streams: 6, publishers: 6, pub_conns: 6, rate: 9000, stall: '0.*:1s:5s'}
  - why: A tenant alone, and beside one that offers ten times as much, which must not cost it its rate.
    sizes: {duration: 6s}
    base: {overload: true, policy: production, payload: 1024, batch: 4}
    factors:
      tenants: ['quiet:4000', 'quiet:4000,loud:40000']
  - why: Small messages beside very large ones, which may neither starve them nor pass the byte budgets.
    sizes: {duration: 6s}
    base: {overload: true, acks: none, batch: 1, rate: 200}
    factors:
      payload_mix: ['100:95%,1MiB:5%', '100:99%,16MB:1%']
      policy: [production, lossless]
