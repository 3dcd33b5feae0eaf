package main

import "time"

// This file has the mistakes that take a long run to show. From the root of the repository:
//
//	go build -o .bin/server ./matrix/planted/testdata/server
//	latencydemo --system redis --serve 'env PLANTED_MISTAKE=slow-leak .bin/server --port {port}' --rate 500 --duration 5m
//
// The names are slow-leak, aging and long-pause.

const (
	// The leak is on the heap, so the garbage collector first hides it, and then lets the RSS grow by up to twice as much.
	leakPerMinute = 1_000_000 // bytes
	leaksAMinute  = 600

	agingPerMinute = 30 * time.Microsecond // by which each publish takes longer

	pauseLength, pausePeriod = 150 * time.Millisecond, 5 * time.Second
)

var started = time.Now()

func plantLastingMistake() {
	switch mistake {
	case "slow-leak":
		go lockEvery(time.Minute/leaksAMinute, func() { leakBytes(leakPerMinute / leaksAMinute) })
	case "long-pause":
		go lockEvery(pausePeriod, func() { time.Sleep(pauseLength) })
	}
}

func lockEvery(period time.Duration, do func()) {
	for range time.Tick(period) {
		holdLock(do)
	}
}

func lastingMistakeInPublish() {
	if mistake == "aging" {
		now := time.Now()
		busyUntil(now.Add(time.Duration(now.Sub(started).Minutes() * float64(agingPerMinute))))
	}
}
