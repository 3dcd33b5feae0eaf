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
	rateOnOne, rateOnAll        float64 // messages a second
	rateJitter                  float64 // as a share
	size                        Size
	handshakes                  int64 // in each reading
	borrowed                    bool
}

func (p phase) read(all bool, random *rand.Rand) reading {
	r := reading{elapsed: interval, cpus: p.onOne, queue: p.queue, rate: p.rateOnOne, size: p.size}
	r.handshakes, r.borrowed = p.handshakes, p.borrowed
	if all {
		r.cpus, r.rate = p.onAll, p.rateOnAll
	}
	r.cpus += p.jitter * (2*random.Float64() - 1)
	if p.rateJitter > 0 {
		r.rate *= 1 + p.rateJitter*(2*random.Float64()-1)
	}
	return r
}

func TestGovernor(t *testing.T) {
	type outcome struct {
		All      bool
		Switches int
	}
	idle, lone := phase{length: 2 * time.Second}, phase{length: time.Second, onOne: 0.65, onAll: 0.9, queue: 0.3}
	flood := func(length time.Duration) phase { return phase{length: length, onOne: 1, onAll: 4, queue: 2} }
	crowd := func(length time.Duration) phase { return phase{length: length, size: Size{Clients: fewClients + 1}} }
	storm := func(length time.Duration) phase { return phase{length: length, onOne: 1, onAll: 1.5, handshakes: 20} }
	threshold := func(length time.Duration) phase { return phase{length: length, onOne: 0.84, onAll: 1.2, jitter: 0.1} }
	fanout := func(length time.Duration) phase {
		return phase{length: length, onOne: 0.72, onAll: 1.1, queue: 2, rateOnOne: 5000, rateOnAll: 3500}
	}
	waiting := func(rateOnOne, rateOnAll float64) phase {
		return phase{length: time.Minute, onOne: 0.75, onAll: 1.2, queue: 2, rateOnOne: rateOnOne, rateOnAll: rateOnAll}
	}
	saturating := func(length time.Duration) phase {
		return phase{length: length, onOne: 1, onAll: 1.2, queue: 2, rateOnOne: 1e6, rateOnAll: 1.2e6}
	}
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
		{"as large as it may be", []phase{{length: time.Hour, size: Size{Clients: fewClients}}},
			outcome{}},
		{"many idle clients", []phase{crowd(time.Hour)}, outcome{true, 1}},
		{"at once", []phase{crowd(interval)}, outcome{true, 1}},
		{"a long admin page is no load", []phase{lone, {length: time.Second, onOne: 1, onAll: 1.6, borrowed: true}, lone}, outcome{}},
		{"a page beside a flood", []phase{flood(time.Minute), {length: time.Second, onAll: 0.1, borrowed: true}}, outcome{true, 1}},
		{"a client with four connections", []phase{{length: interval, handshakes: 4}, lone}, outcome{}},
		{"an hour of clients that come and go", []phase{{length: time.Hour, onOne: 0.15, handshakes: 2}}, outcome{}},
		{"a storm of handshakes", []phase{storm(interval)}, outcome{true, 1}},
		{"a gap in it", []phase{storm(time.Second), {length: 100 * time.Millisecond}, storm(time.Second)}, outcome{true, 1}},
		{"it has passed", []phase{storm(time.Hour), {length: 300 * time.Millisecond, onOne: 0.65, onAll: 0.9}}, outcome{false, 2}},
		{"a size that wavers", []phase{crowd(time.Second), lone, crowd(time.Second), lone}, outcome{true, 1}},
		{"the clients have left", []phase{crowd(time.Minute), idle, lone}, outcome{false, 2}},
		{"idle after a flood", []phase{flood(time.Minute), idle}, outcome{false, 2}},
		{"lone messages after a flood", []phase{flood(time.Minute), lone}, outcome{false, 2}},
		{"lone messages for many subscribers", []phase{idle, fanout(600 * time.Millisecond)}, outcome{false, 2}},
		{"they nearly fill the thread", []phase{idle, {length: time.Minute, onOne: 0.92, onAll: 0.8, queue: 3, rateOnOne: 2900,
			rateOnAll: 2200}},
			outcome{false, 2}},
		{"they begin on all threads", []phase{flood(time.Second), {length: time.Minute, onOne: 0.9, onAll: 0.8, queue: 3, rateOnOne: 2900,
			rateOnAll: 2200}}, outcome{false, 2}},
		{"a load of their rate fills the thread", []phase{fanout(time.Minute), {length: 400 * time.Millisecond, onOne: 1, onAll: 3, queue: 3,
			rateOnOne: 6000, rateOnAll: 15000}}, outcome{true, 3}},
		{"an hour of them", []phase{fanout(time.Hour)}, outcome{false, 2}},
		{"a stall among them", []phase{fanout(time.Second), {length: 200 * time.Millisecond}, fanout(time.Second)}, outcome{false, 2}},
		{"a flood after them", []phase{fanout(time.Minute), saturating(60 * time.Millisecond)}, outcome{true, 3}},
		{"they follow a flood", []phase{saturating(time.Minute), fanout(2 * time.Second)}, outcome{false, 2}},
		{"threads help", []phase{waiting(20e3, 26e3)}, outcome{true, 1}},
		{"an open loop", []phase{waiting(20e3, 20e3)}, outcome{true, 1}},
		{"threads help the next load", []phase{fanout(time.Minute), waiting(20e3, 26e3)}, outcome{true, 3}},
		{"threads help after a pause", []phase{fanout(time.Minute), idle, waiting(5000, 6500)}, outcome{true, 3}},
		{"the rate fell for another reason", []phase{fanout(400 * time.Millisecond), waiting(3000, 3900)}, outcome{true, 3}},
		{"a lasting saturation", []phase{saturating(time.Hour)}, outcome{true, 1}},
		{"half a minute at the threshold", []phase{threshold(30 * time.Second)}, outcome{true, 3}},
		{"ten minutes at the threshold", []phase{threshold(10 * time.Minute)}, outcome{true, 7}},
		{"idle after that", []phase{threshold(10 * time.Minute), idle}, outcome{false, 8}},
	} {
		var g governor
		var got outcome
		random := rand.New(rand.NewPCG(1, 2))
		for _, p := range tt.phases {
			for at := time.Duration(0); at < p.length; at += interval {
				if all := g.needsAll(p.read(got.All, random)); all != got.All {
					got = outcome{all, got.Switches + 1}
				}
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

// A load that waits for the server spends nearly all of its time on the number of threads that gives it the higher rate.
func TestGovernorFindsTheFasterThreads(t *testing.T) {
	const length, leastShare = 2 * time.Minute, 0.95
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		p := phase{onOne: 0.67 + 0.12*random.Float64(), onAll: 1.2, jitter: 0.05, queue: 2, rateJitter: 0.1}
		slower := 1000 + 50e3*random.Float64()
		faster, allAreFaster := slower*(1.25+0.5*random.Float64()), seed%2 == 0
		if p.rateOnOne, p.rateOnAll = faster, slower; allAreFaster {
			p.rateOnOne, p.rateOnAll = slower, faster
		}
		var g governor
		var all bool
		var onFaster time.Duration
		for range length / interval {
			if all = g.needsAll(p.read(all, random)); all == allAreFaster {
				onFaster += interval
			}
		}
		if share := float64(onFaster) / float64(length); share < leastShare {
			t.Errorf("seed %d, %+v: on the faster threads for %.2f of the time, want at least %.2f", seed, p, share, leastShare)
		}
	}
}
