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

// comparison implements --against, which shows how close the broker comes to a minimal program doing the same job:
//
//	latencydemo --against relay --pairs 10
//
// The "case" is the workload that the flags describe, run on a real broker. The "probe" is the same workload run on the
// minimal program, here a relay. A pair is one trial (benchmark run) of each, back to back.
type comparison struct {
	*trials // runs the trials and collects them in done
	probe   workload.Case
	// pending is the latest trial of the case. Its record must include the ratio to the probe, which may run second in the pair.
	// So the record is held back until the case has run again or the comparison ends.
	pending *trial.Outcome
}

// caseArm is the name of the arm (side of a pair) that runs the case. The other arm is named after the probe.
const caseArm = "case"

// run runs the pairs, prints the summary and returns the exit code. Pairs with an invalid trial are counted but not compared.
func (x *comparison) run(stop cli.Stops) int {
	c, o := x.plan.Case, x.options
	caseArgs := withoutFlags(o.flags, o.args, slices.Concat(parentFlags, againstFlags)...)
	probeArgs := append(x.probe.Args(), onlyFlags(o.flags, o.args, probeFlags...)...)
	design := &session.Pairs{Pairs: o.pairs, Seed: o.sizes.Seed, Arms: []*session.Arm{
		newArm(caseArm, c, caseArgs),
		newArm(x.probe.Probe.String(), x.probe, probeArgs),
	}}
	header := fmt.Sprintf("case        %s\nagainst     %s\npairs       %d, %s\n", c.Key(), x.probe.Key(), o.pairs,
		"each trial in a fresh process, in balanced random order; pair 0 is discarded")
	code := x.trials.run(stop, design, header, x.save)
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

// againstFlags configure the comparison or the probe, and are not passed to the trials of the case.
var againstFlags = []string{"against", "pairs", "transport"}

// probeFlags are passed to the probe unchanged. The probe's other flags come from probeFor.
var probeFlags = []string{
	"total", "duration", "warmup", "send-window", "max-deliveries", "allow-undersized", "idle-timeout", "seed", "conn-stats",
	"config",
}

// save is called after each trial. It writes a record of the probe immediately, and holds back a record of the case as pending.
func (x *comparison) save(t session.Trial, out *trial.Outcome) error {
	if t.Pair == 0 { // pair 0 only warms up the machine
		return nil
	}
	if t.Arm.Name != caseArm {
		return x.write(out, false)
	}
	err := x.writePending(nil)
	x.pending = out
	return err
}

// writePending writes the pending record, if any. The summary is nil except for the final record of the case.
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

// write stores a record in the --session and --out directories. Only the final record, with the summary, also goes to --json.
func (x *comparison) write(out *trial.Outcome, isFinal bool) error {
	o := *x.options
	if !isFinal {
		o.jsonOut = ""
	}
	return o.write(out, x.stdout)
}

// completePairs returns the pairs in which both trials have finished, valid or not, except for the warm-up pair 0. In each
// pair, Head is the case and Base is the probe.
func completePairs(done []session.Done) (pairs []verdict.Pair) {
	var p verdict.Pair // the pair being assembled; its two trials are adjacent in done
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
	o.againstTransport = o.workload.Transport     // --transport applies to the probe only
	o.workload.Transport = workload.TransportQUIC // the broker supports only QUIC
	return nil
}

// probeFor derives the probe's workload from the resolved case c, keeping the payload, batch, fanout, publishers and topology.
// It returns a *cli.UsageError if the case and the probe cannot be compared.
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
	// Reset the options that the probe does not support, because Resolve would reject them. The order does not matter.
	// Resolve replaces zero and auto values with the probe's defaults.
	p.Acks, p.Encoding, p.Policy = workload.AcksAuto, workload.EncodingBinary, workload.PolicyLossless
	p.Sharding, p.PubStreamsPerConn = workload.ShardingHashStream, 1
	p.BrokerSet, p.ClientSet = nil, nil
	sameRate := c.Load == workload.LoadOpen && !probe.Echo() // echo publishers wait for replies, so they have no fixed rate
	if !sameRate {
		p.Load, p.Rate, p.Arrival = workload.LoadAuto, 0, workload.ArrivalConstant
	}
	if !probe.Echo() {
		p.Inflight = 1 // the default; the publisher has no replies to wait for
	}
	if probe.Hops() == 1 {
		p.SubConns = 0 // publishers connect directly to subscribers
	}
	if transport != workload.TransportQUIC { // other transports have no QUIC settings and use one connection per stream
		p.TransportSet, p.Profile, p.PubConns, p.SubConns = nil, "", 0, 0
	}
	p, err := p.Resolve()
	if err != nil {
		return p, cli.Usagef(hint, "--against %s: %w", probe, err)
	}
	return p, nil
}
