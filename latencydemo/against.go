package main

import (
	"fmt"
	"slices"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/verdict"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial"
)

// comparison runs --against, which compares a case with a probe. The case is the load that the flags describe, on a real
// broker. The probe puts the same load on a minimal program, such as a relay. A pair is one trial of each, back to back.
type comparison struct {
	*trials // runs the trials and collects them in done
	probe   workload.Case
	// pending is the newest trial of the case. Its record is written only when the case has run again, or at the end. Then the
	// probe of the same pair has run too, and the record gets the ratio to it. The last one also gets the summary.
	pending *trial.Outcome
}

// caseArm names the side of a pair (its arm) that is the case. The other side has the name of the probe, such as relay.
const caseArm = "case"

// run runs the pairs, prints the summary and returns the exit code. A pair with an invalid trial is counted, but not
// compared.
func (x *comparison) run(stop cli.Stops) int {
	c, o := x.plan.Case, x.options
	caseArgs := without(o.flags, o.args, slices.Concat(parentFlags, againstFlags)...)
	probeArgs := append(x.probe.Args(), only(o.flags, o.args, probeFlags...)...)
	design := &session.Pairs{Pairs: o.pairs, Seed: o.sizes.Seed, Arms: []*session.Arm{
		newArm(caseArm, c, caseArgs),
		newArm(x.probe.Probe.String(), x.probe, probeArgs),
	}}
	head := fmt.Sprintf("case        %s\nagainst     %s\npairs       %d, %s\n", c.Key(), x.probe.Key(), o.pairs,
		"each trial in a fresh process, in balanced random order; pair 0 is discarded")
	code := x.trials.run(stop, design, head, x.save)
	if code == exitUsage {
		return code
	}
	pairs := completePairs(x.done)
	if n := len(pairs); n < o.pairs {
		fmt.Fprintf(x.text, "%-11s after %d of %d pairs\n", "ended early", n, o.pairs)
	}
	summary := summarize(c, x.probe, pairs)
	printPaired(x.text, c, x.probe, summary, o.verbose)
	page := cli.NewPage(x.text)
	printPromise(page, c.System, x.plan.Describe().Promise.String())
	fmt.Fprint(x.text, page.String())
	if summary.Pairs < o.pairs {
		code = exitInvalid
	}
	if err := x.writePending(summary); err != nil {
		return failWith(x.stderr, exitInvalid, err)
	}
	return code
}

// againstFlags are about the comparison or the probe. So the trials of the case do not get them.
var againstFlags = []string{"against", "pairs", "transport"}

// probeFlags are passed to the probe as the user typed them. Its other flags come from probeFor.
var probeFlags = []string{
	"total", "duration", "warmup", "send-window", "max-deliveries", "allow-undersized", "idle-timeout", "seed", "conn-stats",
	"config",
}

// save is called after each trial. It writes the record of a probe at once, and makes that of the case pending.
func (x *comparison) save(t session.Trial, out *trial.Outcome) error {
	if t.Pair == 0 { // it only warms up the machine
		return nil
	}
	if t.Arm.Name != caseArm {
		return x.write(out, false)
	}
	err := x.writePending(nil)
	x.pending = out
	return err
}

// writePending writes the pending record, if there is one. summary is nil unless it is the last record of the case.
func (x *comparison) writePending(summary *runrecord.Paired) error {
	if x.pending == nil {
		return nil
	}
	out, p := x.pending, x.probe
	x.pending = nil
	out.Record.Probe = &runrecord.Probe{
		Against: p.Probe.String(), Transport: p.Transport.String(), Hops: p.Probe.Hops(), Paired: summary,
	}
	for _, pair := range completePairs(x.done) {
		if pair.Head == out.Record { // the pair of this trial
			out.Record.Probe.Ratio = mainRatio(x.plan.Case, p, pair)
		}
	}
	return x.write(out, summary != nil)
}

// write stores a record where --session and --out say. --json gets only the last record, which has the summary.
func (x *comparison) write(out *trial.Outcome, last bool) error {
	o := *x.options
	if !last {
		o.jsonOut = ""
	}
	return o.write(out, x.stdout)
}

// completePairs returns the pairs in which both trials have ended, valid or not. Head is the case, and Base the probe. Pair 0
// is left out.
func completePairs(done []session.Done) (pairs []verdict.Pair) {
	var p verdict.Pair // the current one; its trials follow each other
	for _, d := range done {
		if d.Pair == 0 || d.Record.Interrupted {
			continue
		}
		if p.Index != d.Pair {
			p = verdict.Pair{Index: d.Pair}
		}
		if d.Arm.Name == caseArm {
			p.Head = d.Record
		} else {
			p.Base = d.Record
		}
		if p.Head != nil && p.Base != nil {
			pairs = append(pairs, p)
		}
	}
	return pairs
}

// readAgainst checks --against and --pairs. With --against, it also moves the value of --transport to againstTransport.
func (o *options) readAgainst() error {
	switch {
	case o.against == workload.ProbeNone && o.flags.Changed("against"):
		return cli.Usagef("name a probe, as in --against relay --pairs 10",
			"--against none: want raw, relay, echo or echo-relay")
	case o.against == workload.ProbeNone && o.flags.Changed("pairs"):
		return cli.Usagef("name the probe, as --against relay, or repeat the case alone with --repeat N",
			"--pairs %d needs --against", o.pairs)
	case o.against == workload.ProbeNone:
		return nil
	case o.workload.Probe != workload.ProbeNone:
		return cli.Usagef(fmt.Sprintf("leave out the words probe %s", o.workload.Probe),
			"--against %s cannot be used with probe %s: it compares a case with a probe", o.against, o.workload.Probe)
	case o.pairs < 1:
		return cli.Usagef("add --pairs 10, or more for a narrower interval",
			"--against %s needs --pairs, at least 1", o.against)
	case o.diagnose:
		return cli.Usagef("diagnose the case in a run of its own",
			"--diagnose cannot be used with --against %s: it would slow the case alone", o.against)
	case o.repeat > 1:
		return cli.Usagef("set the number of trials with --pairs",
			"--repeat %d cannot be used with --against %s", o.repeat, o.against)
	}
	o.againstTransport = o.workload.Transport     // --transport is about the probe
	o.workload.Transport = workload.TransportQUIC // a broker has no other
	return nil
}

// probeFor returns the probe that a resolved case is compared with. The probe has the same payload, batch, fanout,
// publishers and topology. The error is a *cli.UsageError if the two cannot be compared.
func probeFor(c workload.Case, probe workload.Probe, transport workload.Transport) (workload.Case, error) {
	hint := "use --against relay for a throughput case, and --against echo-relay for a latency case"
	switch {
	case c.Ramp > 0:
		return c, cli.Usagef("measure the probe with --ramp too, in a run of its own", "--against cannot be used with --ramp")
	case probe.Echo() && c.LatencyKind() != workload.KindLatency:
		return c, cli.Usagef(hint,
			"--against %s needs a latency case, but load %s with batch %d measures queueing delay",
			probe, c.Load, c.Batch)
	case !probe.Echo() && !c.MeasuresThroughput() && c.Load != workload.LoadOpen:
		return c, cli.Usagef(hint, "--against %s: the case waits for acks, but this probe sends none", probe)
	case probe.Hops() == 1 && transport != workload.TransportQUIC:
		return c, cli.Usagef("use --against relay, or leave --transport out",
			"--against %s compares bytes on the wire, which cannot be counted over %s", probe, transport)
	}
	p := c
	p.Probe, p.Transport = probe, transport
	// What follows, in any order, removes what the probe does not have, because Resolve would refuse it. Resolve replaces 0 and
	// auto by what fits the probe.
	p.Acks, p.Encoding, p.Policy = workload.AcksAuto, workload.EncodingBinary, workload.PolicyLossless
	p.Sharding, p.PubStreamsPerConn = workload.ShardingHashStream, 1
	p.BrokerSet, p.ClientSet = nil, nil
	sameRate := c.Load == workload.LoadOpen && !probe.Echo() // with an echo, publishers wait for answers and keep no rate
	if !sameRate {
		p.Load, p.Rate, p.Arrival = workload.LoadAuto, 0, workload.ArrivalConstant
	}
	if !probe.Echo() {
		p.Inflight = 1 // the default: nothing comes back that it could wait for
	}
	if probe.Hops() == 1 {
		p.SubConns = 0 // publishers connect directly to subscribers
	}
	if transport != workload.TransportQUIC { // it has none of the QUIC settings, and a connection for each stream
		p.TransportSet, p.Profile, p.PubConns, p.SubConns = nil, "", 0, 0
	}
	p, err := p.Resolve()
	if err != nil {
		return p, cli.Usagef(hint, "--against %s: %w", probe, err)
	}
	return p, nil
}
