package control

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/role"
)

// renoPath is a sender that has just left slow start, and its path.
type renoPath struct {
	rtt     time.Duration
	rate    float64 // of the path, in bytes/s; 0 = no limit
	queue   float64 // that the path holds beyond a round trip, in round trips
	loss    float64 // share of the packets
	offered float64 // by the application, in bytes/s; 0 = no limit
	window  float64 // in bytes
}

// warmUp returns when a watch lets the warm-up end, the sender's rate at that time, and whether its window still moved.
func (p renoPath) warmUp(link levels.Link, seed uint64) (took time.Duration, bytesPerSec float64, moving bool) {
	const packet, cutTo = 1436, 0.7
	random, watch, began := rand.New(rand.NewPCG(seed, 0)), WindowWatch{Link: link}, time.Now()
	var sent float64
	for nextLook := time.Duration(0); took < workload.MaxWarmupTime; took += p.rtt {
		if took >= nextLook {
			nextLook += role.WindowsEvery
			if watch.Settled(took, []role.Window{{At: began.Add(took), Bytes: int64(p.window), RTTMin: p.rtt, Sent: int64(sent)}}) {
				break
			}
		}
		bytesPerSec = p.window / p.rtt.Seconds()
		if p.rate > 0 {
			bytesPerSec = min(bytesPerSec, p.rate)
		}
		usedUp := p.offered == 0 || p.offered > bytesPerSec
		if !usedUp {
			bytesPerSec = p.offered
		}
		bytes := bytesPerSec * p.rtt.Seconds()
		sent += bytes
		overflows := p.rate > 0 && p.window > (1+p.queue)*p.rate*p.rtt.Seconds()
		if overflows || random.Float64() > math.Pow(1-p.loss, bytes/packet) {
			p.window = max(2*packet, cutTo*p.window)
		} else if usedUp {
			p.window += packet * bytes / p.window
		}
	}
	return took, bytesPerSec, watch.Moving != nil
}

func TestWarmupLastsUntilTheWindowHasSettled(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	emulated, realNetwork := levels.Link{RTT: 20 * ms, Rate: 200e6}, levels.Link{}
	for _, tt := range []struct {
		name        string
		path        renoPath
		link        levels.Link
		least, most time.Duration
		leastRate   float64
		moving      bool
	}{
		{"a window that has yet to fill the link", renoPath{rtt: 20 * ms, rate: 25e6, queue: 1, window: 300e3}, emulated, 2 * s, 4 * s, 24e6, false},
		{"the same on a real network", renoPath{rtt: 20 * ms, rate: 25e6, queue: 1, window: 300e3}, realNetwork, 3 * s, 10 * s, 25e6, false},
		{"an endless queue", renoPath{rtt: 20 * ms, rate: 25e6, queue: 100, window: 300e3}, realNetwork, 3 * s, 10 * s, 25e6, false},
		{"a queue too short to fill the link", renoPath{rtt: 20 * ms, rate: 25e6, queue: 0.05, window: 300e3}, realNetwork, 3 * s, 12 * s, 17e6, false},
		{"a full link", renoPath{rtt: 20 * ms, rate: 25e6, queue: 1, window: 700e3}, emulated, s / 2, s, 25e6, false},
		{"a machine too slow for the link", renoPath{rtt: 20 * ms, rate: 22e6, queue: 100, window: 650e3}, emulated, s / 2, s, 22e6, false},
		{"a light load", renoPath{rtt: 20 * ms, offered: 1e6, window: 38e3}, emulated, s / 2, s, 1e6, false},
		{"a fixed rate that needs a larger window", renoPath{rtt: 20 * ms, offered: 10e6, window: 38e3}, emulated, 2 * s, 4 * s, 10e6, false},
		{"a path too long to fill in time", renoPath{rtt: 100 * ms, rate: 100e6, queue: 1, window: 1e6}, realNetwork, 30 * s, 31 * s, 0, true},
	} {
		took, rate, moving := tt.path.warmUp(tt.link, 1)
		if took < tt.least || took > tt.most || rate < tt.leastRate || moving != tt.moving {
			t.Errorf("%s: %v, at %.1f MB/s, moving %v; want %v to %v, %.1f MB/s, %v", tt.name, took, rate/1e6, moving, tt.least, tt.most, tt.leastRate/1e6, tt.moving)
		}
	}
}

// Slow start leaves a window many times that which random losses allow. The oracle is the lasting rate of Mathis et al., for a
// window that a loss cuts to 70 %.
func TestWarmupOutlastsTheWindowOfSlowStart(t *testing.T) {
	const runs, loss, rtt = 200, 0.001, 80 * time.Millisecond
	lasting := 1436 / rtt.Seconds() * math.Sqrt((1+0.7)/(2*(1-0.7)*loss))
	var sum float64
	unsettled := 0
	for seed := range uint64(runs) {
		_, rate, moving := renoPath{rtt: rtt, loss: loss, window: 1e6}.warmUp(levels.Link{RTT: rtt, Loss: 100 * loss}, seed)
		if sum += rate; moving {
			unsettled++
		}
	}
	if mean := sum / runs; mean > 1.5*lasting || unsettled > runs/100 {
		t.Errorf("%d of %d have not settled, and the rest at %.2f MB/s; want about %.2f MB/s", unsettled, runs, mean/1e6, lasting/1e6)
	}
}
