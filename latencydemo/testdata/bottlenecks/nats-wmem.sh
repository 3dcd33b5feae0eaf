# want: network-window
if planted; then sysctl -qw net.ipv4.tcp_wmem="4096 8192 8192"; fi
nats
measure --rate max --payload 16KiB
