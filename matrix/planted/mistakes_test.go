//go:build unix && !race

package planted_test

import "felix/internal/record/runrecord"

// mistake is an ordinary change that makes a broker worse under some load.
type mistake struct {
	name   string
	metric runrecord.Metric // what it makes worse
	load   string           // where it does so, as flags of latencydemo
}

const (
	serverCPU = runrecord.ServerCPUPerMessage
	peakRSS   = runrecord.PeakRSSBytes
)

// The gate's score counts felixMistakes and serverMistakes. They were chosen without regard to the loads that the gate tries.
// Do not replace one because the gate misses it.
var felixMistakes = []mistake{
	// A line for the debug log is formatted for each message, although that log is off.
	{"debug-line", serverCPU, "--payload 64 --batch 64 --rate max"},
	// Small messages that wait for a subscriber are no longer joined into one write.
	{"no-joining", serverCPU, "--payload 32 --fanout 50 --batch 2 --acks none --rate max"},
	// The buffer of a large frame grows by a constant, and is copied at each step.
	{"regrow", serverCPU, "--payload 4MiB --rate 4 --duration 3s"},
	// Each subscription gets its whole write buffer at once.
	{"eager-buffer", peakRSS, "--fanout 200 --rate 50"},
	// Each delivery updates a gauge of the slowest subscriber, by looking at all of them.
	{"lag-gauge", serverCPU, "--fanout 500 --rate 5"},
	// Each publish checks a quota by adding up all streams.
	{"quota-scan", serverCPU, "--streams 500 --sub-conns 4 --rate max"},
	// A table for finding duplicates never forgets a message.
	{"id-leak", peakRSS, "--payload 64 --batch 64 --rate 500000"},
	// A snapshot holds up all publishes for 150 ms, every five seconds.
	{"snapshot", runrecord.P99, "--rate 2000 --duration 6s"},
	// A writer whose subscriber does not read tries again at once. Compare eclipse-mosquitto/mosquitto#2053.
	{"busy-writer", serverCPU, "--payload 16KiB --fanout 2 --rate 700 --overload --stall 0.1:0s:5s --duration 5s"},
	// The receive window is fixed at a size that suffices on a local network.
	{"small-window", runrecord.DeliveredBytesPerSec, "--payload 4KiB --batch 16 --rate max --link rtt=40ms"},
}

// serverMistakes are in testdata/server, which speaks the protocol of Redis.
var serverMistakes = []mistake{
	// Sockets lack TCP_NODELAY, as in eclipse-mosquitto/mosquitto#433.
	{"nagle", runrecord.P99, "--rate 2000 --arrival poisson --reply"},
	// The output is flushed after each command, even if more commands have arrived.
	{"flush-each", serverCPU, "--payload 64 --batch 64 --rate max"},
	// The output is flushed by a timer, to save system calls.
	{"linger", runrecord.P50, "--rate 1000"},
	// After each command, the rest of the input is moved to the front of its buffer.
	{"shift-input", serverCPU, "--payload 32 --batch 1000 --rate max"},
	// A payload passes through the parser byte by byte.
	{"bytewise", serverCPU, "--payload 64KiB --rate 1000"},
	// Each publish is matched against every subscription. Compare redis/redis#4721.
	{"match-all", serverCPU, "--idle-conns 2000 --rate 500"},
	// A password is hashed for each new client, under the lock that all clients need.
	{"slow-login", runrecord.P99, "--churn 50 --rate 2000"},
	// Each connection wakes up 20 times a second to check its keep-alive.
	{"idle-work", serverCPU, "--idle-conns 2000 --rate 500"},
	// Each publish looks at all subjects that were ever used.
	{"subject-scan", serverCPU, "--subjects 5000 --rate 2000 --warmup 5000"},
	// A timer keeps each closed connection in memory. Compare nats-io/nats-server#2638.
	{"conn-leak", peakRSS, "--churn 200 --rate 500"},
}

// mustFind are mistakes in Felix that show in none of the cases that the gate proves. Each must fail it, however small it is.
var mustFind = []mistake{
	// Each message takes a lock, and enters the time in a map.
	{"bookkeeping", serverCPU, "--payload 64 --batch 64 --rate max"},
	// Payloads above 16 KiB get a checksum.
	{"checksum", runrecord.DeliveredBytesPerSec, "--payload 256KiB --rate max"},
	// Publishing pauses for 25 ms once a second.
	{"pause", runrecord.P99, "--rate 2000 --duration 2s"},
	// Subscribing takes 30 ms longer.
	{"slow-subscribe", runrecord.ChurnP50, "--churn 100 --rate 200"},
	// The client keeps up to 2 kB of every publish.
	{"client-keeps", runrecord.ClientPeakDataBytes, "--payload 4KiB --rate 20000 --duration 3s"},
}

// globalLock must be found too. In testdata/server, the work for each message has moved under the lock that all clients need.
var globalLock = mistakeRow{
	mistake:     mistake{"global-lock", runrecord.DeliveredBytesPerSec, "--publishers 8 --pub-conns 8 --batch 16 --rate max --cpus several"},
	serverFlags: "--digests 80",
}

// mistakeEdits make Felix's broker and client call the mistakes in testdata/felix.
var mistakeEdits = []edit{
	before("broker/stream.go", "s.broker.shrinkRings(s)", "s.mistakeInPublish(b)\n"),
	before("broker/stream.go", "sub.offer(b, w)", "sub.mistakeInOffer(subs)\n"),
	before("broker/subscription.go", "s.work.L = &s.mu", "s.mistakeInSubscribe()\n"),
	before("broker/subscription_frames.go", "!s.singleEvent && items < joinBelow", `Mistake != "no-joining" && `),
	before("broker/subscription_writer.go", "f.size >= joinBelow || size+f.size > maxJoin", `Mistake == "no-joining" || `),
	{"broker/request_publish.go", "min(bodyLen, maxInitialBuffer)", "min(bodyLen, nextBufferSize(0, maxInitialBuffer))"},
	{"broker/request_publish.go", "min(bodyLen, bufferGrowth*size)", "min(bodyLen, nextBufferSize(size, bufferGrowth*size))"},
	before("client/publisher.go", "b.traces = f.traces", "mistakeInFrame(b.buf.b)\n"),
	before("broker/service/service.go", "listener, err := transport.Listen(",
		`if broker.Mistake == "small-window" { s.listenerConfig.StreamRecvWindow = 512 << 10 }; `),
}

func before(file, old, added string) edit { return edit{file, old, added + old} }
