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

// Ceiling compares a cell with the best that any broker could reach on the same machine. A probe measures that limit: a
// minimal relay that runs in place of the broker.
type Ceiling struct {
	// Share is the cell's median divided by that of the probe. A latency is divided by half of the probe's median, because
	// that probe measures round trips. Share is NaN if no probe fits.
	Share float64
	Text  string // "63%"; for a probe "ceiling" or "one hop"; "-" if no probe fits; "n/a" without medians
}

// Ceilings compares every cell with a probe, by the cell's ID. The probe must have the same payload, batch, fanout and
// topology, and must have run in the same session on the same machine. If several probes fit, the one with the most
// other settings in common is taken. The result is nil if no cell is a probe.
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
	kind := workload.ProbeRelay
	if !c.Throughput {
		kind = workload.ProbeEchoRelay
	}
	isLimit := func(p *Cell) bool { return p.Case.Probe == kind && p.Case.Transport == workload.TransportQUIC }
	switch {
	case c.Case.Probe != workload.ProbeNone && c.Case.Probe.Hops() == 1: // a probe without a relay is no broker's limit
		return Ceiling{math.NaN(), "one hop"}
	case isLimit(c):
		return Ceiling{math.NaN(), "ceiling"}
	}
	var probe *Cell
	most := -1
	for i := range all {
		candidate := &all[i]
		if !isLimit(candidate) || !comparableWith(c, candidate) {
			continue
		}
		if n := settingsInCommon(c, candidate); n > most {
			probe, most = candidate, n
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

// comparableWith reports whether a probe had the same task as a cell, on the same machine and in a common session.
func comparableWith(c, probe *Cell) bool {
	return c.Case.Payload == probe.Case.Payload && c.Case.Batch == probe.Case.Batch && c.Case.Fanout == probe.Case.Fanout &&
		c.Case.Topology == probe.Case.Topology && c.Throughput == probe.Throughput && c.Host == probe.Host &&
		len(commonSessions(c, probe)) > 0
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

// settingsInCommon scores how alike a cell and a probe are, beyond what comparableWith demands. A factor of the case counts
// 100 and a transport setting 1, so settings only decide between probes with equally many factors in common.
func settingsInCommon(c, probe *Cell) int {
	score := 0
	for _, same := range []bool{
		c.Case.Publishers == probe.Case.Publishers, c.Case.Streams == probe.Case.Streams,
		c.Case.PubConns == probe.Case.PubConns, c.Case.SubConns == probe.Case.SubConns,
		c.Case.Inflight == probe.Case.Inflight, c.Case.Rate == probe.Case.Rate,
		c.Case.Profile == probe.Case.Profile, c.Case.SendWindow == probe.Case.SendWindow,
		c.Arm == probe.Arm, optional.OrZero(c.Build.BinarySHA256) == optional.OrZero(probe.Build.BinarySHA256),
	} {
		if same {
			score += 100
		}
	}
	for name, value := range probe.Config { // a probe records only transport settings
		if c.Config[name] == value {
			score++
		}
	}
	return score
}

// shareOfProbe divides the median of a cell by that of a probe. Both medians are over the trials of their common sessions.
func shareOfProbe(c, probe *Cell) float64 {
	sessions := commonSessions(c, probe)
	share := medianIn(sessions, c, c.Main.Metric) / medianIn(sessions, probe, c.Main.Metric)
	if !c.Throughput && !c.Case.Probe.Echo() { // the probe's median is a round trip, and the cell's is one way
		share *= 2
	}
	return share
}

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

const ceilingLegend = "of relay: the median divided by that of the relay probe with the same payload, batch, " +
	"fanout and topology in the same session; latencies are divided by half the round trip of the echo-relay. " +
	"one hop: only wire bytes are comparable."
