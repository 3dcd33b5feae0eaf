package felix

import (
	"fmt"
	"strconv"
	"time"

	"felix/latencydemo/driver"
)

// describeMemory says what a sound broker holds: the log of each stream, the queues of slow subscribers, and the statistics of its
// connections. It needs the broker's settings in the description, as far as they are known.
func (t Target) describeMemory() {
	const (
		sampleBytes, samples = 200, 2048 // of each connection
		heapPerByte          = 2.5       // room for the growth of a slice, and for the garbage collector
	)
	d, c := &t.Description, &t.Case
	setting := func(key string) (float64, bool) {
		value, err := strconv.ParseFloat(fmt.Sprint(d.Config.Broker[key].Value), 64)
		return value, err == nil
	}
	d.Retention, d.StatisticsPerSec = driver.DefaultRetention(c, true), 0
	if capacity, known := setting("log_capacity"); known {
		d.Retention.Kept = int64(capacity)
	}
	if everyMs, _ := setting("conn_stats_ms"); everyMs > 0 {
		every := time.Duration(everyMs) * time.Millisecond
		conns := float64(c.PubConns + c.SubConns + c.IdleConns)
		d.StatisticsPerSec, d.StatisticsTime = heapPerByte*sampleBytes*conns/every.Seconds(), samples*every
	}
	if t.External == nil { // the bench keeps its traces and its notes on delays and work in the broker's process
		const notesBytes, notesTime = 2.5e6, 8 * time.Minute
		d.StatisticsPerSec += notesBytes / notesTime.Seconds()
		d.StatisticsTime = max(d.StatisticsTime, notesTime)
	}
}
