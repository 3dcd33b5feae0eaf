# want: machine server-cpu clients
# Deliveries outnumber publishes by 200 to 1, so a larger batch is no remedy.
taskset -cp 0,1 $$ >/dev/null
length=(--duration 500ms --warmup 100ms)
measure --system mqtt --publishers 100 --fanout 200 --rate 2000
