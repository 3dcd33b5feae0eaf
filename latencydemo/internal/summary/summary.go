package summary

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Print prints the result of a benchmark run in human-readable form. The first line says
// whether the run is valid and gives the most important figure:
//
//	valid       178.0 MB/s   43.5k msg/s delivered to 1 subscriber
//
// Verbose output continues with every section. Otherwise only the notable details follow, within MaxLines.
func Print(w io.Writer, r *runrecord.Record, verbose bool) { PrintWith(w, r, verbose, Extras{}) }

// Extras add the lines that the record alone does not give. Each may be nil.
type Extras struct {
	Limits, ConnSamples func(*display.Page)
}

// PrintWith is Print with further lines.
func PrintWith(w io.Writer, r *runrecord.Record, verbose bool, extras Extras) {
	s := summary{Page: display.NewPage(w), run: r, extras: extras}
	s.Wide = verbose // do not wrap long lines
	s.Weigh(display.Vital, func() { s.verdict(verbose) })
	if verbose {
		s.details()
	} else {
		s.brief()
	}
	fmt.Fprint(w, s.String())
}

func (s *summary) add(extra func(*display.Page)) {
	if extra != nil {
		extra(s.Page)
	}
}

// summary builds the text for one run. Each method adds one section, made of lines with a label and
// a text. A line without a label continues the previous line. A section that does not apply to the
// run adds nothing.
//
// The larger sections have files of their own, such as latency.go and cost.go.
type summary struct {
	*display.Page
	run    *runrecord.Record
	extras Extras
}

// details adds every section.
func (s *summary) details() {
	const maxMissingRanges = 6
	s.head()
	PrintSettings(s.Page, &s.run.Case.Case, s.run.Config)
	measured := s.run.Counts.Expected > 0 || s.run.Counts.Published > 0
	if measured {
		s.kindDetails()
		s.latency()
		s.episodes()
		s.rates()
		s.sharedFrames()
		s.flow()
		s.ledger()
		s.deliveredAndDropped()
		s.work()
		s.members()
		s.anomalies()
		s.missingRanges(maxMissingRanges)
		s.tenants()
		s.checkpoints()
		s.stages()
	}
	s.clients()
	s.nodes()
	s.machines()
	s.network()
	s.add(s.extras.ConnSamples)
	s.heldBack()
	s.writeTrace()
	s.link()
	s.cost()
	PrintFileWrites(s.Page, s.run)
	PrintThreads(s.Page, s.run)
	s.topFunctions()
	s.phases()
	const verbose = true
	PrintWarnings(s.Page, s.run.AllFindings().Warnings(), nil, verbose)
}

// kindDetails adds the lines that only this kind of run has.
func (s *summary) kindDetails() {
	for _, add := range runkind.Of(&s.run.Case).Details {
		add(s.Page, s.run)
	}
}

// end tells where the messages of the run end.
func (s *summary) end() runkind.Ending { return runkind.Of(&s.run.Case).End }

// head identifies the case, which is the workload, and the system under test. That is either Felix,
// our own broker, or a third-party system, or a probe: a minimal stand-in for a broker that shows
// what the network can carry.
func (s *summary) head() {
	c := &s.run.Case
	if c.Probe != workload.ProbeNone {
		s.probeHead()
		return
	}
	s.Line("case", "%s", caseAsItWas(s.run))
	if c.System != workload.SystemFelix {
		s.Line("system", "%s   topology %s   seed %d", c.System, c.Topology, c.Seed)
		return
	}
	s.Line("policy", "%s (settings rule out losses: %s)   topology %s   seed %d",
		lossPolicyText(s.run), s.run.Lossless, c.Topology, c.Seed)
}

// lossPolicyText says what happens to a message that meets a full queue.
func lossPolicyText(r *runrecord.Record) string {
	switch {
	case r.Case.Policy == workload.PolicyProduction:
		return "production: full queues drop messages"
	case r.Lossless == runrecord.LosslessNo: // an external broker has its own settings
		return "lossless, but the settings let full queues drop messages"
	}
	return "lossless: full queues block the publishers"
}

// tenants adds two lines for each tenant, if several share the broker.
func (s *summary) tenants() {
	for _, t := range s.run.Tenants {
		published := phrase.ThousandsOr(t.PublishedMsgsPerSec, "n/a")
		target := phrase.Thousands(t.RateMsgsPerSec)
		delivered := phrase.ThousandsOr(t.DeliveredMsgsPerSec, "n/a")
		p50 := phrase.Percentile(t.P50Ns, t.Delivered)
		p99 := phrase.Percentile(t.P99Ns, t.Delivered)
		s.Line("tenant "+t.Name, "published %s of %s msg/s   delivered %s msg/s   p50 %s  p99 %s  n=%d",
			published, target, delivered, p50, p99, t.Delivered)
		s.Line("", "offered %d   dropped: %s", t.Offered, droppedText(&t.Dropped))
	}
}

// link adds the statistics, per direction, of the simulated network that --link puts between
// clients and broker.
func (s *summary) link() {
	if s.run.Link == nil {
		return
	}
	s.linkDirection("link", "to the broker ", &s.run.Link.Up)
	s.linkDirection("", "to the clients", &s.run.Link.Down)
}

func (s *summary) linkDirection(label, direction string, d *runrecord.LinkDirection) {
	s.Line(label, "%s  %d datagrams, %s  mean delay %s  dropped %d at random, %d by the full queue (most %s)",
		direction, d.Datagrams, workload.MB(d.Bytes), phrase.Duration(optional.OrZero(d.DelayNs)),
		d.DroppedLoss, d.DroppedQueue, workload.MB(d.MaxQueueBytes))
}

// PrintSession adds the id and the directory of the session that has the records.
func PrintSession(p *display.Page, id, dir string) { p.Line("session", "%s  in %s", id, dir) }

// PrintProblems prints a run's warnings and the reasons why it is invalid. It replaces the summary
// when stdout carries JSON.
func PrintProblems(w io.Writer, r *runrecord.Record) {
	for _, text := range r.Warnings {
		fmt.Fprintf(w, "latencydemo: warning: %s\n", text)
	}
	for _, text := range r.Reasons {
		fmt.Fprintf(w, "latencydemo: INVALID RUN: %s\n", text)
	}
	if advice := r.Hint(); advice != "" {
		fmt.Fprintf(w, "latencydemo: hint: %s\n", advice)
	}
}

// A probe is a minimal stand-in for the broker, such as a relay. Measuring a probe shows how much of a result is due to the
// network and the benchmark tool rather than the broker.

// probeHead adds the opening lines of the verbose summary, which identify and describe the probe.
func (s *summary) probeHead() {
	s.Line("probe", "%s", caseAsItWas(s.run))
	s.Line("", "%s", ProbeText(&s.run.Case.Case))
	s.Line("lossless", "a probe drops nothing   topology %s   seed %d", s.run.Case.Topology, s.run.Case.Seed)
}

// ProbeText describes the route that messages take through the probe, and how its results relate to a broker's. A hop is one
// network transfer, so a message through a broker takes two hops.
func ProbeText(c *workload.Case) string {
	overTransport := "over " + strings.ToUpper(c.Transport.String())
	switch c.Probe {
	case workload.ProbeRaw:
		return "one hop " + overTransport + ", from publisher to subscriber: only wire bytes are comparable with a broker, " +
			"where every message crosses the wire twice"
	case workload.ProbeRelay:
		return "two hops " + overTransport + " through a minimal store-and-forward relay: " +
			"an upper limit for a broker's throughput"
	case workload.ProbeEcho:
		return "one hop " + overTransport + " and back: latencies are round trips"
	}
	// The remaining probe is echo-relay.
	return "two hops " + overTransport + " through a minimal relay, and back: latencies are round trips, " +
		"and half a round trip is a lower limit for a broker's latency"
}

// nodes says which nodes the clients were connected to, if there are several.
func (s *summary) nodes() {
	n := s.run.Nodes
	if n == nil || len(phrase.Distinct(slices.Concat(n.Publishers, n.Subscribers))) == 1 {
		return
	}
	const shown = 3
	label := "nodes"
	if s.run.Case.System.Traits().Seeds { // the clients went on to other nodes
		label = "seeds"
	}
	s.Line(label, "publishers: %s", strings.Join(phrase.FirstFew(n.Publishers, shown), ", "))
	if len(n.Subscribers) > 0 {
		s.Line("", "subscribers: %s", strings.Join(phrase.FirstFew(n.Subscribers, shown), ", "))
	}
}

// machines adds one line per machine of a distributed run, with the machine's processes and the uncertainty of its clock offset.
func (s *summary) machines() {
	label := "machines"
	for i, m := range s.run.Machines {
		clock := ""
		if i > 0 { // the first machine has the reference clock
			clock = "   clock unknown"
			if m.ClockErrorNs != nil {
				clock = "   clock known to " + phrase.Duration(*m.ClockErrorNs)
			}
		}
		s.Line(label, "%s: %s%s", m.Name, cmp.Or(strings.Join(m.Processes, ", "), "leads"), clock)
		label = "" // only the first line is labelled
	}
}
