# want: server-cpu
# Large keys of another application expire one after the other, and the main thread frees each.
redis
redis-cli -h $addr -p 7000 eval "for i = 1, 600000 do redis.call('sadd', 'set0', 'm' .. i) end
  for i = 1, 19 do redis.call('copy', 'set0', 'set' .. i) end" 0 >/dev/null
if planted; then redis-cli -h $addr -p 7000 eval "for i = 0, 19 do redis.call('pexpire', 'set' .. i, 700 + 110 * i) end" 0 >/dev/null; fi
measure --rate max --payload 4KiB --batch 16 --duration 2s
