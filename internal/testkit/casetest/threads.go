package casetest

import (
	"time"

	"felix/internal/record/runrecord"
)

// Threads makes the first process of a record a server whose threads were fixed.
func Threads(n int) func(*runrecord.Record) {
	return func(r *runrecord.Record) { r.Processes[0].Name, r.Processes[0].GOMAXPROCS = "broker", &n }
}

// ChosenThreads makes it a server that ran on all its threads for a share of the time, and else on one.
func ChosenThreads(all int, share float64) func(*runrecord.Record) {
	return func(r *runrecord.Record) {
		Threads(all)(r)
		onAll := int64(share * float64(time.Second))
		r.Processes[0].Threads = &runrecord.Threads{OneNs: int64(time.Second) - onAll, AllNs: onAll}
	}
}
