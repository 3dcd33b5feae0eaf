# want: other-clients
# Another program subscribes to the load's subject, and reads 3 MB/s.
nats
[ "$view" = hidden ] || target+=(--broker-admin "http://$addr:7222")
perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(shift); print $s qq(CONNECT {"name":"audit-log","verbose":false}\r\nSUB $ARGV[0] 1\r\n);
  select undef, undef, undef, 0.01 while sysread $s, $_, 30000' "$addr:7000" "$(either latency another)" &
measure --stream latency --rate max --payload 4KiB --batch 16
