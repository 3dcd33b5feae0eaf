package summary

import (
	"fmt"

	"felix/internal/machine/noise"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/optional"
)

// PrintHeavyNoise adds a line if other programs took much of the CPU time in any of the trials. It belongs above their result,
// which is valid all the same:
//
//	NOISY       other programs used 89 % of the CPU time: figures may be far off
func PrintHeavyNoise(p *display.Page, trials ...*runrecord.Record) {
	var worst theft
	disturbed := 0
	for _, r := range trials {
		thefts := heavyThefts(r)
		if len(thefts) > 0 {
			disturbed++
		}
		for _, t := range thefts {
			if t.share >= worst.share {
				worst = t
			}
		}
	}
	if disturbed == 0 {
		return
	}
	upTo, when := "", ""
	if disturbed > 1 {
		upTo = "up to "
	}
	if len(trials) > 1 {
		when = fmt.Sprintf(" in %d of %d trials", disturbed, len(trials))
	}
	p.Toned(display.Bad, "NOISY", "%s used %s%.0f %% of the CPU time%s%s: figures may be far off",
		worst.by, upTo, 100*worst.share, worst.where, when)
}

// theft is the CPU time that one machine of a trial has lost.
type theft struct {
	by    string
	share float64
	where string // " of NAME" if the trial ran on several machines
}

// heavyThefts returns an entry for each contaminated machine of r.
func heavyThefts(r *runrecord.Record) []theft {
	var thefts []theft
	add := func(n *runrecord.Noise, where string) {
		if isHeavy(n) {
			thefts = append(thefts, theftOf(n, where))
		}
	}
	add(r.Host.Noise, "")
	for _, m := range r.Machines {
		add(m.Noise, " of "+m.Name)
	}
	return thefts
}

// theftOf names whoever has taken more of a machine's CPU time.
func theftOf(n *runrecord.Noise, where string) theft {
	t := theft{by: "other programs", share: optional.OrZero(n.OthersCPU), where: where}
	if steal := optional.OrZero(n.Steal); steal > t.share {
		t.by, t.share = "other virtual machines", steal
	}
	return t
}

func isHeavy(n *runrecord.Noise) bool { return n != nil && n.Grade == string(noise.Contaminated) }
