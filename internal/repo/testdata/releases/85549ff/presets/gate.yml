# The gate that a change is judged by: matrix ab runs it, analysis gate judges its records again. A file given with
# --gate replaces all of it. It must name the grids. Without looks it judges after 12, 20 and 30 pairs, and it has retire,
# memory, margins, cost_grids and early_look only if it says so.
# The other keys have the values below as defaults.
# The noise of a machine is no part of it: matrix aa measures that, and --noise-floor FILE makes it the least margin.
why: >-
  Whether a change made a message slower or a byte cost more CPU, told from pairs in a few minutes. It judges p50 and
  p99 of single messages, the rate and the CPU of batches, and what a crowd of clients and subjects costs the server; it
  says nothing of large payloads or many publishers.
grids: [ci-latency, ci-saturate]
cost_grids: [ci-crowded] # judged on the server's CPU time, its memory and p50, with margins of at least 20 and 30 %
early_look: 8           # pairs after which the cases that are clearly equal retire
looks: [12, 16, 20]     # pairs at each analysis, which has its part of alpha; the first can fail with a pair dropped
retire: true            # a case that passes an analysis, with estimates below the fail margins, leaves its pairs to the others
memory: true            # also judge the server's peak RSS, and what Felix allocates per delivery
alpha: 0.05             # of the whole gate
fail_margin: 0.05       # a metric fails when it is significantly worse by more than this
pass_margin: 0.10       # and passes when it is significantly less than this worse
margins:                # between equal builds, the p99 at fanout 10 varies by 25 %, and memory follows the queues
  p99: {fail: 20%, pass: 30%}
  rss: {fail: 20%, pass: 30%}
  allocated: {fail: 20%, pass: 30%}
max_dropped: 0.20       # largest share of a cell's pairs that may be dropped
on_inconclusive: neutral
