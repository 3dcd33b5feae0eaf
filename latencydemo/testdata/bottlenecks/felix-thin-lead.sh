# want: lead
# Each of 80 streams may be 600 B ahead.
taskset -cp 0,1 $$ >/dev/null
measure --rate max --payload 256 --streams 80 --publishers 80 --lead "$(either 48KB 8MiB)"
