package cells

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/workload"
)

// Ceiling tells how close a cell (the trials of one benchmark case) comes to the best result that any broker could reach on
// the same machine. That limit is measured by a probe: a minimal relay that runs in place of the broker. For example, a
// broker that delivers 126 MB/s where the relay delivers 200 MB/s reaches 63%.
type Ceiling struct {
	// Share is the cell's median divided by the probe's median, or NaN if no probe matches. The latency probe measures round
	// trips, so its median is halved first.
	Share float64
	// Text is the table entry, such as "63%". It is "-" if no probe matches and "n/a" if a median is missing. If the cell
	// is itself a probe, Text can also be "ceiling" or "one hop".
	Text string
}

// Ceilings returns the Ceiling of every cell, keyed by cell ID, or nil if no cell is a probe.
//
// A probe matches a cell if it has the same payload, batch, fanout and topology, and ran in the same session on the same
// machine. If several probes match, Ceilings uses the probe that shares the most other settings with the cell.
func Ceilings(cells []Cell) map[string]Ceiling {
	if !slices.ContainsFunc(cells, func(c Cell) bool { return c.Case.Probe != workload.ProbeNone }) {
		return nil
	}
	out := map[string]Ceiling{}
	for i := range cells {
		out[cells[i].ID] = ceilingOf(&cells[i], cells)
	}
	return out
}

func ceilingOf(c *Cell, all []Cell) Ceiling {
	limitProbe := workload.ProbeRelay
	if !c.Throughput {
		limitProbe = workload.ProbeEchoRelay
	}
	isLimit := func(p *Cell) bool { return p.Case.Probe == limitProbe && p.Case.Transport == workload.TransportQUIC }
	isDirectProbe := c.Case.Probe != workload.ProbeNone && c.Case.Probe.Hops() == 1
	switch {
	case isDirectProbe: // one connection instead of a broker's two, so the figures are not comparable
		return Ceiling{math.NaN(), "one hop"}
	case isLimit(c):
		return Ceiling{math.NaN(), "ceiling"}
	}
	var probe *Cell
	bestScore := -1
	for i := range all {
		candidate := &all[i]
		if !isLimit(candidate) || !comparableWith(c, candidate) {
			continue
		}
		if score := similarity(c, candidate); score > bestScore {
			probe, bestScore = candidate, score
		}
	}
	if probe == nil {
		return Ceiling{math.NaN(), "-"}
	}
	share := shareOfProbe(c, probe)
	if !optional.Finite(share) {
		return Ceiling{math.NaN(), "n/a"}
	}
	return Ceiling{share, fmt.Sprintf("%.0f%%", 100*share)}
}

// comparableWith reports whether probe ran the same workload as c, on the same machine and in a common session.
func comparableWith(c, probe *Cell) bool {
	a, b := &c.Case, &probe.Case
	sameWorkload := a.Payload == b.Payload && a.Batch == b.Batch && a.Fanout == b.Fanout && a.Topology == b.Topology
	return sameWorkload && c.Throughput == probe.Throughput && c.Host == probe.Host && len(commonSessions(c, probe)) > 0
}

// commonSessions returns the sessions that have trials of both cells.
func commonSessions(a, b *Cell) []string {
	var sessions []string
	for i := range a.Trials {
		session := a.Trials[i].Session
		if slices.Contains(sessions, session) {
			continue
		}
		if slices.ContainsFunc(b.Trials, func(t Trial) bool { return t.Session == session }) {
			sessions = append(sessions, session)
		}
	}
	return sessions
}

// similarity scores how closely probe resembles c, beyond what comparableWith requires. Higher is more similar.
func similarity(c, probe *Cell) int {
	// Parameters far outweigh transport settings, so that the settings only break ties.
	const parameterWeight, settingWeight = 100, 1
	score := 0
	for _, same := range []bool{
		c.Case.Publishers == probe.Case.Publishers, c.Case.Streams == probe.Case.Streams,
		c.Case.PubConns == probe.Case.PubConns, c.Case.SubConns == probe.Case.SubConns,
		c.Case.Inflight == probe.Case.Inflight, c.Case.Rate == probe.Case.Rate,
		c.Case.Profile == probe.Case.Profile, c.Case.SendWindow == probe.Case.SendWindow,
		c.Arm == probe.Arm, optional.OrZero(c.Build.BinarySHA256) == optional.OrZero(probe.Build.BinarySHA256),
	} {
		if same {
			score += parameterWeight
		}
	}
	for name, value := range probe.Config { // a probe records only transport settings
		if c.Config[name] == value {
			score += settingWeight
		}
	}
	return score
}

// shareOfProbe returns the cell's median divided by the probe's median. Only trials from their common sessions count.
func shareOfProbe(c, probe *Cell) float64 {
	sessions := commonSessions(c, probe)
	probeMedian := medianIn(sessions, probe, c.Main.Metric)
	if isOneWayLatency := !c.Throughput && !c.Case.Probe.Echo(); isOneWayLatency {
		probeMedian /= 2 // the probe measures a round trip
	}
	return medianIn(sessions, c, c.Main.Metric) / probeMedian
}

// medianIn returns the median of m over the trials of c that ran in the given sessions.
func medianIn(sessions []string, c *Cell, m runrecord.Metric) float64 {
	var values []float64
	for i := range c.Trials {
		t := &c.Trials[i]
		if value, ok := t.Value(m); ok && slices.Contains(sessions, t.Session) {
			values = append(values, value)
		}
	}
	return stat.Median(values)
}

// ceilingLegend explains the table column that shows Ceiling.Text.
const ceilingLegend = "of relay: the median divided by that of the relay probe with the same payload, batch, " +
	"fanout and topology in the same session; latencies are divided by half the round trip of the echo-relay. " +
	"one hop: only wire bytes are comparable."
