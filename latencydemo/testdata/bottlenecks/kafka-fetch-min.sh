# want: clients
# The consumer waits for 10 kB, which take the load more than half a second.
measure --system kafka --rate 100 --payload 100 --duration 3s --system-set tls=off --system-set fetch_wait=1s $(either "--system-set fetch_min=10000")
