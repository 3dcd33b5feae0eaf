package history

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/speed"
	"felix/internal/judge/stat"
	"felix/internal/small/phrase"
)

// allowForSpeed sets the correction of each point, which takes it to the typical speed of the machine in the series.
func (s *Series) allowForSpeed(effects *bycase.SpeedEffects) {
	var own []*bycase.MeasuredCase
	for i := range s.Points {
		p := &s.Points[i]
		p.speed, own = p.Sample(s.Metric).Speed(), append(own, p.MeasuredCase)
	}
	typical := speed.Typical(speedsOf(s.Points))
	s.effect = effects.On(s.Metric, own...)
	for i := range s.Points {
		p := &s.Points[i]
		if p.faster = p.speed.Over(typical); p.hasValue() {
			p.correction = math.Log(stat.Median(p.ValuesAt(s.Metric, s.effect, typical)) / p.Figure.Median)
		}
	}
}

func speedsOf(points []Point) (speeds []speed.Reading) {
	for i := range points {
		speeds = append(speeds, points[i].speed)
	}
	return speeds
}

// around returns the speeds in the last sessions before a change, and in the first after it.
func (s *Series) around(from, at int) (before, after []speed.Reading) {
	return speedsOf(s.Points[max(0, from+1-stat.MinLevel) : from+1]), speedsOf(s.Points[at:min(len(s.Points), at+stat.MinLevel)])
}

// fasterAfter returns the speed of the machine after a change divided by that before it, or NaN if that is unknown.
func (s *Series) fasterAfter(from, at int) float64 {
	before, after := s.around(from, at)
	return speed.Typical(after).Over(speed.Typical(before))
}

// mayBeMachine reports whether a move of the logarithms would vanish with another slope that the trials allow.
func (s *Series) mayBeMachine(move stat.Change) bool {
	faster := s.fasterAfter(move.From, move.At)
	share, asMeasured := s.effect.Share(faster), move.After-move.Before+s.effect.Slope*math.Log(faster)
	return share.Least < asMeasured && asMeasured < share.Most
}

// machineText says what the machine has added to a change that was found at equal speed. It is "" if that is little.
func (s *Series) machineText(c *Change) string {
	const noticeable = 0.02
	faster := s.fasterAfter(c.From, c.At)
	added := math.Pow(faster, s.effect.Slope)
	if math.IsNaN(added) || contrast.By(added).Size() < noticeable {
		return ""
	}
	text := fmt.Sprintf("at equal speed of the machine (as measured %s, on one %s)", contrast.By(c.Ratio*added).Words(), speed.Words(faster))
	if speed.HardlyOverlap(s.around(c.From, c.At)) {
		text += ", an extrapolation"
	}
	return text
}

// explainedText describes a change of the measured medians that the machine explains.
func (s *Series) explainedText(c *Change) string {
	if s.lineage != nil {
		return s.otherMachineText(c)
	}
	return fmt.Sprintf("%s %s from %s to %s, but the machine was %s; no change found at equal speed",
		s.Label(), c.Words(), s.Points[c.From].Name(), s.Points[c.At].Name(), speed.Words(s.fasterAfter(c.From, c.At)))
}

func (s *Series) knowsSpeed() bool {
	return !slices.ContainsFunc(s.Points, func(p Point) bool { return p.hasValue() && !stat.Positive(p.faster) })
}

// Caveat says how far a change of the series can come from the machine.
func (s *Series) Caveat() string {
	switch {
	case s.lineage != nil:
		return "The base is " + s.basesText() + ". " + ratiosCaveat(s.hasGroups())
	case !s.knowsSpeed():
		return "A change can come from the machine. To be sure, compare the builds with matrix ab."
	case s.effect.Corrects():
		return "The points are as measured. Changes are found and drawn at equal speed of the machine."
	}
	return "The trials show no effect of the machine's speed, so nothing is corrected."
}

// caveat warns against attributing every change to the code, or says how the report allows for the machine.
func (r *Report) caveat() string {
	var notes []string
	var hasRatios, severalMachines bool
	var speeds []float64
	for i := range r.Series {
		if s := &r.Series[i]; s.lineage != nil {
			hasRatios, severalMachines = true, severalMachines || s.hasGroups()
			continue
		}
		for _, p := range r.Series[i].Points {
			speeds = append(speeds, p.faster)
		}
	}
	if spread := stat.Percentile(speeds, 100) / stat.Percentile(speeds, 0); !math.IsNaN(spread) {
		notes = append(notes, fmt.Sprintf("The machine's speed differed by up to %s %% between sessions. %d of %d series follow it, and are "+
			"judged at equal speed.", phrase.Percent(spread-1), r.count(func(s *Series) bool { return s.effect.Corrects() }), len(r.Series)))
	}
	if lacksSpeed := func(s *Series) bool { return s.lineage == nil && !s.knowsSpeed() }; len(notes) == 0 && !hasRatios || r.count(lacksSpeed) > 0 {
		notes = append(notes, "A change can come from the machine, because the sessions ran at different times. "+
			"To be sure, compare the builds with matrix ab.")
	}
	if hasRatios {
		notes = append(notes, ratiosCaveat(severalMachines))
	}
	return strings.Join(notes, " ")
}
