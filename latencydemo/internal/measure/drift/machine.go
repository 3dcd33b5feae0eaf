package drift

import (
	"math"

	"felix/internal/judge/stat"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// machine is the state of the machine at one time. What is unknown is 0.
type machine struct {
	cpus    float64
	others  float64 // CPUs that other programs and the host have taken
	speed   float64
	waiting float64 // CPUs that the server has waited for
}

func machineIn(samples []store.Sample) (m machine) {
	var ns float64
	var speeds []float64
	for i := range samples {
		s := &samples[i]
		ns, m.cpus = ns+float64(s.Ns), max(m.cpus, float64(s.CPUs))
		m.others += float64(optional.OrZero(s.OthersCPUNs) + optional.OrZero(s.StealNs))
		m.waiting += float64(optional.OrZero(s.ServerWaitNs))
		for _, elsewhere := range s.OthersElsewhereNs {
			m.others += float64(elsewhere)
		}
		if s.SpeedPerSec != nil {
			speeds = append(speeds, float64(*s.SpeedPerSec))
		}
	}
	if ns > 0 {
		m.others, m.waiting = m.others/ns, m.waiting/ns
	}
	if len(speeds) > 0 {
		m.speed = stat.Median(speeds)
	}
	return m
}

// isLike reports whether two states are alike. Their speeds may differ by the given share.
func (m machine) isLike(other machine, speedShare float64) bool {
	const (
		leastCPUs, shareOfCPUs = 0.15, 0.04
		// Once other programs take all that is left, their number shows only in the server's waits.
		crowdedShare, waitingShare = 0.5, 0.3
	)
	within := func(a, b, share float64) bool {
		return a == 0 || b == 0 || math.Abs(math.Log(a/b)) <= math.Log1p(share)
	}
	crowded := m.cpus > 0 && m.others > crowdedShare*m.cpus
	return math.Abs(m.others-other.others) <= max(leastCPUs, shareOfCPUs*m.cpus) && within(m.speed, other.speed, speedShare) &&
		(!crowded || within(m.waiting, other.waiting, waitingShare))
}

// followsMachine reports whether a rise with the given slope fails to show between early and late moments at which the machine was in
// the same state, or whether there are hardly any such moments.
func followsMachine(c curve, slope float64) bool {
	const (
		leastShareOfPairs, leastShareOfSlope = 0.1, 0.5
		// A latency can change by several times as much as the speed, but not by any multiple.
		leastSpeedShare, mostLeverage = 0.04, 4
	)
	third := max(1, len(c)/3)
	early, late := c[:third], c[len(c)-third:]
	change := math.Abs(late.middle().value/early.middle().value - 1)
	var slopes []float64
	for _, a := range early {
		for _, b := range late {
			if a.machine.isLike(b.machine, max(leastSpeedShare, change/mostLeverage)) {
				slopes = append(slopes, slopeBetween(a, b))
			}
		}
	}
	alike := float64(len(slopes)) / float64(third*third)
	return alike < leastShareOfPairs || alike < 1 && stat.Median(slopes) < leastShareOfSlope*slope
}
