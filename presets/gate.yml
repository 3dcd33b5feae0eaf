# The gate that a change is judged by: matrix ab runs it, analysis gate judges its records again. A file given with
# --gate changes only the keys that it names. But one that names grids or cost_grids has memory, watch, margins, guards, cost_grids
# and scouts only if it says so. Its other keys have the values below as defaults.
# The noise of a machine is no part of it: matrix aa measures that, and --noise-floor FILE allows for it.
why: >-
  Whether a change made a message slower or a byte cost more CPU, told from pairs in a few minutes. It judges p50 and
  p99 of single messages, the rate and the CPU of batches, and what a crowd of clients and subjects costs the server. It
  scouts extreme loads too, in which it finds a large regression but proves nothing.
grids: [ci-latency, ci-saturate]
cost_grids: [ci-crowded] # judged on the server's CPU time, its memory and p50, with margins of at least 20 and 30 %
scouts: ci-scouts       # one short pair each, or five if it may drop; one that looks worse twice becomes a case of the gate
memory: true            # also judge the server's peak RSS, and what Felix allocates per delivery
watch: true             # any other figure that is several times worse gets more pairs, and can fail
alpha: 0.05             # of the whole gate
fail_margin: 0.05       # a metric fails when it is significantly worse by more than this
pass_margin: 0.10       # and passes when it is significantly less than this worse
margins:                # tails vary more than medians, and memory follows the queues
  p99: {fail: 20%, pass: 30%}
  rss: {fail: 20%, pass: 30%}
  allocated: {fail: 20%, pass: 30%}
guards:                 # like scouts, this holds a pass up only if it looks worse: between equal servers it varies by 25 %
  - rss at load=saturate fanout=10
max_dropped: 0.20       # largest share of a case's pairs that may be dropped, where new pairs cannot replace them
