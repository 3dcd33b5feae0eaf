//go:build unix && !race

package planted_test

import "felix/internal/record/runrecord"

// The blind mistakes are model-written without knowledge of the gate's loads, and -bars gate/blind/ selects them.
// Do not replace or resize a mistake because the gate misses it.
var blindFelixMistakes = []mistake{
	// The broker offers each batch to the subscribers in parallel, with a new goroutine for each.
	{"goroutine-each", serverCPU, "--payload 64 --fanout 50 --acks none --rate max"},
	// Each publish sorts the subscribers by their backlog, to serve the quickest first.
	{"sort-subs", serverCPU, "--payload 64 --fanout 200 --sub-conns 1 --batch 2 --acks per_batch --rate max"},
	// The replay ring adds up its batches whenever it checks its limit.
	{"ring-recount", serverCPU, "--payload 64 --acks none --rate max --broker-set log_capacity=1000000 --duration 3s"},
	// The broker collects garbage and returns memory to the system whenever a connection has ended.
	{"forced-gc", serverCPU, "--churn 50 --rate 2000"},
	// The client waits for the acks of one write before it begins the next.
	{"stop-and-wait", runrecord.DeliveredBytesPerSec, "--payload 4KiB --batch 16 --acks per_batch --rate max --link rtt=10ms"},
	// The client looks at a subscription's empty queue every 5 ms, instead of being woken.
	{"poll-queue", runrecord.P50, "--rate 1000 --policy production"},
	// The client reads each frame above 64 KiB into a new buffer of the largest size that a frame may have.
	{"max-buffer", runrecord.DeliveredBytesPerSec, "--payload 128KiB --rate max"},
}

var blindServerMistakes = []mistake{
	// A history of recent messages is trimmed in a copy of its slice, so it keeps every payload.
	{"history", peakRSS, "--payload 4KiB --rate 10000"},
	// A pattern is compiled to a regular expression each time it is matched.
	{"recompile", serverCPU, "--subjects 100 --payload 64 --batch 64 --rate max"},
	// After every 100 publishes, a counter is written to disk and synced, under the lock that all clients need.
	{"sync-stats", runrecord.DeliveredBytesPerSec, "--payload 64 --batch 64 --rate max"},
}

// blindEdits make Felix call the files in testdata/blind.
var blindEdits = []edit{
	before("broker/stream.go", "return offerToAll(subs, b, w, calm)", `switch Mistake {
	case "goroutine-each":
		return offerInParallel(subs, b, w)
	case "sort-subs":
		subs = quickestFirst(subs)
	}
	`),
	{"broker/ring.go", "newerPayloads >= uint64(r.capacity) || r.bytes.Load()", "newerPayloads >= uint64(r.capacity) || r.usedBytes()"},
	before("broker/broker.go", "b.removeConn(c)", "defer mistakeAfterConn()\n"),
	{"client/publisher_worker.go", "w.write()", "w.write()\nw.mistakeAfterWrite()"},
	{"client/subscription_queue.go", "case <-s.queue.changed:", "case <-s.queue.nextLook():"},
	before("client/frame.go", "if cap(f.large.body) < h.Length {", "f.mistakeInLargeFrame()\n"),
}

func blindRows() []mistakeRow {
	var rows []mistakeRow
	for _, m := range blindFelixMistakes {
		rows = append(rows, mistakeRow{mistake: m, inFelix: true, scored: true, blind: true})
	}
	for _, m := range blindServerMistakes {
		rows = append(rows, mistakeRow{mistake: m, scored: true, blind: true})
	}
	return rows
}
