package threads

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// phase is a load, with the CPUs that it takes on one thread and on all.
type phase struct {
	length                      time.Duration
	onOne, onAll, jitter, queue float64
	handshakeEvery, burstEvery  time.Duration
}

func (p phase) readingAt(at time.Duration, all bool, random *rand.Rand) reading {
	due := func(every time.Duration) bool { return every > 0 && at%every == 0 }
	r := reading{elapsed: interval, cpus: p.onOne, queue: p.queue, handshake: due(p.handshakeEvery), burst: due(p.burstEvery)}
	if all {
		r.cpus = p.onAll
	}
	r.cpus += p.jitter * (2*random.Float64() - 1)
	return r
}

func TestGovernor(t *testing.T) {
	type outcome struct {
		All      bool
		Switches int
	}
	idle, lone := phase{length: 2 * time.Second}, phase{length: time.Second, onOne: 0.65, onAll: 0.9, queue: 0.3}
	flood := func(length time.Duration) phase { return phase{length: length, onOne: 1, onAll: 4, queue: 2} }
	threshold := func(length time.Duration) phase { return phase{length: length, onOne: 0.84, onAll: 1.2, jitter: 0.1} }
	for _, tt := range []struct {
		name   string
		phases []phase
		want   outcome
	}{
		{"lone messages", []phase{lone}, outcome{}},
		{"a collection", []phase{lone, flood(2 * interval), lone}, outcome{}},
		{"a pause of the machine", []phase{lone, {length: interval, onOne: 1, queue: 20}, lone}, outcome{}},
		{"a step that keeps one reader busy", []phase{idle, {length: 60 * time.Millisecond, onOne: 1}}, outcome{true, 1}},
		{"a step", []phase{idle, flood(60 * time.Millisecond)}, outcome{true, 1}},
		{"a lasting flood", []phase{flood(time.Hour)}, outcome{true, 1}},
		{"work queues up", []phase{{length: time.Minute, onOne: 0.7, onAll: 0.9, queue: 1}}, outcome{true, 1}},
		{"a light load on a busy machine", []phase{{length: time.Minute, onOne: 0.2, queue: 2}}, outcome{}},
		{"a few clients connect", []phase{{length: 3 * interval, handshakeEvery: interval}, lone}, outcome{}},
		{"a client a second", []phase{{length: time.Minute, handshakeEvery: time.Second}}, outcome{}},
		{"ten clients a second", []phase{{length: time.Minute, handshakeEvery: time.Second / 10}}, outcome{true, 1}},
		{"a crowd has connected", []phase{{length: time.Minute, handshakeEvery: interval, burstEvery: interval}, lone}, outcome{false, 2}},
		{"a message a second for many subscribers", []phase{{length: time.Minute, burstEvery: time.Second}}, outcome{true, 1}},
		{"idle after a flood", []phase{flood(time.Minute), idle}, outcome{false, 2}},
		{"lone messages after a flood", []phase{flood(time.Minute), lone}, outcome{false, 2}},
		{"half a minute at the threshold", []phase{threshold(30 * time.Second)}, outcome{true, 3}},
		{"ten minutes at the threshold", []phase{threshold(10 * time.Minute)}, outcome{true, 7}},
		{"idle after that", []phase{threshold(10 * time.Minute), idle}, outcome{false, 8}},
	} {
		var g governor
		var got outcome
		random := rand.New(rand.NewPCG(1, 2))
		for _, p := range tt.phases {
			for at := time.Duration(0); at < p.length; at += interval {
				if all := g.needsAll(p.readingAt(at, got.All, random)); all != got.All {
					got = outcome{all, got.Switches + 1}
				}
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
