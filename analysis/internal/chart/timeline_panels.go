package chart

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/record/store"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// allPanels returns every panel, from top to bottom, including empty and constant ones. The x of every
// point is in seconds since the end of the warm-up.
func (f *Timeline) allPanels() []Panel {
	rate := f.ratePanel()
	latency, backlog := f.intervalPanels()
	if f.Shaded != nil { // after a fault or a pause, the backlog is a result
		return slices.Concat([]Panel{rate, latency, backlog}, f.usagePanels(), f.connPanels())
	}
	return slices.Concat([]Panel{rate, latency}, f.usagePanels(), []Panel{backlog}, f.connPanels())
}

// intervalPanels returns the panels of latency and backlog, with a point in the middle of each interval.
func (f *Timeline) intervalPanels() (latency, lag Panel) {
	p50 := PanelLine{Name: "p50"}
	p99 := PanelLine{Name: "p99"}
	highest := PanelLine{Name: "max"}
	backlog := PanelLine{area: true}

	for i, interval := range f.Intervals {
		middle := f.middleSeconds(i)
		p99.add(middle, interval.percentile(interval.P99Ns, interval.JoinedP99Ns))
		p50.add(middle, interval.percentile(interval.P50Ns, interval.JoinedP50Ns))
		highest.add(middle, optional.OrNaN(interval.MaxNs))
		backlog.add(middle, optional.OrNaN(interval.BacklogBytes))
	}
	latencyName, backlogLines := cmp.Or(f.Course.LatencyName, f.Shape.quantity()), []PanelLine{backlog}
	if phases := f.Course.Phases; len(phases) > 0 {
		backlogLines = splitByPhase(backlog, phases)
	}
	backlogName := "backlog of the slowest subscriber"
	if f.Outcome != "" {
		backlogName = "not yet " + f.Outcome
	}
	return Panel{Name: latencyName, Unit: Nanoseconds, Log: true, Lines: []PanelLine{p50, p99, highest}},
		Panel{Name: backlogName, Unit: Bytes, Lines: backlogLines}
}

// percentile returns the value to draw, or NaN. It stays below the maximum of i, so that a slow neighbour with which i was
// joined does not make it look slow.
func (i *Interval) percentile(own, joined *int64) float64 {
	ns := optional.OrNaN(larger(own, joined))
	if i.MaxNs != nil {
		ns = min(ns, float64(*i.MaxNs))
	}
	return ns
}

// usagePanels returns the panels of server, bench and machine, with a point in the middle of each sample. A long run gets one
// point for several samples.
func (f *Timeline) usagePanels() []Panel {
	type sample = store.Sample
	line := f.linesOf(f.Usage)
	ofServer, how := line, ""
	if len(f.Reported) > 0 {
		ofServer, how = f.linesOf(store.AsSamples(f.Reported)), ", as reported"
	}
	panels := []Panel{
		{Name: "server's CPU" + how, Unit: CPUs, LeastTop: 0.1, Lines: []PanelLine{
			ofServer("used", perTime, func(s *sample) *int64 { return s.ServerCPUNs }),
			ofServer("waiting for a CPU", perTime, func(s *sample) *int64 { return s.ServerWaitNs }),
		}},
		{Name: "server's memory" + how, Unit: Bytes, Lines: []PanelLine{
			ofServer("", highestOf, func(s *sample) *int64 { return s.ServerRSSBytes }),
		}},
		{Name: "bench's own delay", Unit: Nanoseconds, LeastTop: 10e6, Lines: []PanelLine{
			line("", highestOf, func(s *sample) *int64 { return s.OwnDelayNs }),
		}},
		{Name: "other programs", Unit: CPUs, LeastTop: 1, Lines: []PanelLine{
			line("on this machine", perTime, func(s *sample) *int64 { return s.OthersCPUNs }),
			line("steal", perTime, func(s *sample) *int64 { return s.StealNs }),
		}},
	}
	lost := Panel{Name: "losses of all connections", Unit: Count, Steps: true, Lines: []PanelLine{
		line("lost or sent again", sumOf, func(s *sample) *int64 { return s.LostPackets }),
		line("dropped by the link", sumOf, func(s *sample) *int64 { return s.LinkDropped }),
	}}
	if lost.hasValues() {
		panels = append(panels, lost)
	}
	return panels
}

// lineOfField returns the line of one field of some samples. join makes one point of several samples.
type lineOfField func(name string, join func([]store.Sample, func(*store.Sample) *int64) float64, field func(*store.Sample) *int64) PanelLine

func (f *Timeline) linesOf(samples []store.Sample) lineOfField {
	type sample = store.Sample
	endNs := int64(f.EndSeconds() * nsPerSecond)
	during := slices.DeleteFunc(slices.Clone(samples), func(s sample) bool {
		middle := s.AtNs - s.Ns/2
		return s.Ns <= 0 || middle < 0 || middle > endNs
	})
	groups := groupSamples(during, max(endNs/store.MaxPoints, f.wholeCyclesNs()))
	return func(name string, join func([]sample, func(*sample) *int64) float64, field func(*sample) *int64) PanelLine {
		l := PanelLine{Name: name}
		for _, group := range groups {
			fromNs, toNs := group[0].AtNs-group[0].Ns, group[len(group)-1].AtNs
			l.add((float64(fromNs)+float64(toNs))/(2*nsPerSecond), join(group, field))
		}
		return l
	}
}

// groupSamples divides samples, whose lengths vary, into groups that cover at least leastNs each, apart from the last.
func groupSamples(samples []store.Sample, leastNs int64) (groups [][]store.Sample) {
	first, coveredNs := 0, int64(0)
	for i := range samples {
		if coveredNs += samples[i].Ns; coveredNs >= leastNs || i == len(samples)-1 {
			groups = append(groups, samples[first:i+1])
			first, coveredNs = i+1, 0
		}
	}
	return groups
}

// perTime returns the sum of a field, divided by the length of the samples that have it. Like sumOf and highestOf, it returns
// NaN if none has.
func perTime(samples []store.Sample, field func(*store.Sample) *int64) float64 {
	return sumOf(samples, field) / sumOf(samples, func(s *store.Sample) *int64 {
		if field(s) == nil {
			return nil
		}
		return &s.Ns
	})
}

func sumOf(samples []store.Sample, field func(*store.Sample) *int64) float64 {
	var sum *float64
	for i := range samples {
		if v := field(&samples[i]); v != nil {
			sum = new(optional.OrZero(sum) + float64(*v))
		}
	}
	return optional.OrNaN(sum)
}

func highestOf(samples []store.Sample, field func(*store.Sample) *int64) float64 {
	var highest *int64
	for i := range samples {
		highest = larger(highest, field(&samples[i]))
	}
	return optional.OrNaN(highest)
}

// splitByPhase divides a line over time into one line for each phase. Neighbours share a point.
func splitByPhase(whole PanelLine, phases []runkind.Period) []PanelLine {
	var lines []PanelLine
	for _, p := range phases {
		lines = append(lines, PanelLine{Name: p.Name, area: true})
	}
	previous := 0
	for _, point := range whole.Points {
		phase := 0
		for i, p := range phases {
			if p.FromNs != nil && point[pointX]*nsPerSecond >= float64(*p.FromNs) {
				phase = i
			}
		}
		for i := range lines {
			y := math.NaN()
			if i == phase || i == previous {
				y = point[pointY]
			}
			lines[i].add(point[pointX], y)
		}
		previous = phase
	}
	return lines
}

// connPanels returns the panels of all hops. Without any, it returns empty ones, which a footnote then names.
func (f *Timeline) connPanels() (panels []Panel) {
	if len(f.Hops) == 0 {
		return f.hopPanels(&Hop{}, "")
	}
	for i := range f.Hops {
		panels = append(panels, f.hopPanels(&f.Hops[i], f.Hops[i].From+"'s ")...)
	}
	return panels
}

// hopPanels returns the panels of one hop, with a point at each sample. whose begins their names.
func (f *Timeline) hopPanels(h *Hop, whose string) []Panel {
	var cwnd, mtu PanelLine
	smoothedRTT := PanelLine{Name: "smoothed"}
	minRTT := PanelLine{Name: "minimum"}
	for _, s := range h.Samples {
		at := f.secondsOf(h, s)
		cwnd.add(at, float64(s.CwndBytes))
		smoothedRTT.add(at, float64(s.RTTSmoothedNs))
		minRTT.add(at, float64(s.RTTMinNs))
		mtu.add(at, optional.OrNaN(s.MTUBytes))
	}
	return []Panel{
		{Name: whose + "congestion window", Unit: Bytes, Lines: []PanelLine{cwnd}},
		{Name: whose + "round trip", Unit: Nanoseconds, Log: true, Lines: []PanelLine{smoothedRTT, minRTT}},
		{Name: whose + phrase.Either(h.MTUAtLeast, "MTU at least", "MTU"), Unit: Bytes, Steps: true, zoomed: true, Lines: []PanelLine{mtu}},
		{Name: whose + "packets lost between samples", Unit: Count, Steps: true, Lines: []PanelLine{f.lossLine(h)}},
	}
}

// lossLine returns a step from each sample to the next, as high as the number of packets lost between
// the two.
func (f *Timeline) lossLine(h *Hop) PanelLine {
	line := PanelLine{area: true}
	for i := 1; i < len(h.Samples); i++ {
		from, to := h.Samples[i-1], h.Samples[i]
		lost := float64(to.PacketsLost - from.PacketsLost)
		line.add(f.secondsOf(h, from), lost)
		if i == len(h.Samples)-1 { // the last step has no successor that would end it
			line.add(f.secondsOf(h, to), lost)
		}
	}
	return line
}

// secondsOf returns the time of a sample of h since the end of the warm-up.
func (f *Timeline) secondsOf(h *Hop, s store.ConnSample) float64 {
	first := h.Samples[0]
	if (h.TCP || first.Opening) && !f.Zero.IsZero() && first.At.After(f.Zero) { // the connection was opened later, as after a fault
		return s.At.Sub(f.Zero).Seconds()
	}
	return s.At.Sub(first.At).Seconds()
}

func (l *PanelLine) add(x, y float64) { l.Points = append(l.Points, [2]float64{x, y}) }
