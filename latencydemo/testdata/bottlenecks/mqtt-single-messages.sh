# want: machine server-cpu clients
# Fifty devices send small messages one by one, more than two CPUs can pass through the kernel.
taskset -cp 0,1 $$ >/dev/null
measure --system mqtt --rate 90000 --overload --payload 64 --publishers 50 --pub-conns 50 --streams 50
