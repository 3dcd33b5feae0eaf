# The gate that a change is judged by: matrix ab runs it, analysis gate judges its records again. A file given with
# --gate replaces all of it; a key that is left out of such a file is as if it stood here as the comment says.
# The noise of a machine is no part of it: matrix aa measures that, and --noise-floor FILE makes it the least margin.
why: >-
  Whether a change made a message slower or a byte dearer, told from pairs in a quarter of an hour. It judges p50 and
  p99 of single messages, and the rate and the CPU of batches; it says nothing of large payloads or many publishers.
grids: [ci-latency, ci-throughput]
looks: [20]             # pairs at each look; with several, each has its part of alpha
alpha: 0.05             # of the whole gate
fail_margin: 0.05       # a metric fails when it is worse by more than this, for certain
pass_margin: 0.10       # and passes when it is worse by less than this, for certain
max_dropped: 0.20       # largest share of a cell's pairs that may be invalid
on_inconclusive: neutral
