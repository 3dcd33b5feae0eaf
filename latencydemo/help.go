package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/build"
	"felix/internal/optional"
	"felix/internal/settings"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial"
	"felix/presets"
)

// This file produces the output of the flags that measure nothing: --help, --version and --dry-run.

// helpPage returns the text of --help, or of --help-all if all is set.
func helpPage(all bool) string {
	var b strings.Builder
	b.WriteString(`latencydemo runs one benchmark case over QUIC, and tells whether its figures can be trusted.

usage: latencydemo [flags]
       latencydemo probe raw|relay|echo|echo-relay [flags]
       latencydemo cluster --coordinator HOST:PORT --rank I --size N [flags]
       latencydemo capacity [--slo p99=5ms] [flags]
       latencydemo calibrate [--json FILE] [--out FILE]

  latencydemo                               latency of single messages, 256 B each
  latencydemo --payload 4096 --batch 64     throughput of 4096 B messages in batches
  latencydemo --rate 20000 --duration 10s   latency at a fixed rate
  latencydemo capacity --slo p99=5ms        the highest rate at which a promise is kept
  latencydemo --repeat 10 --batch 64        ten trials, with medians and intervals
  latencydemo probe relay --batch 64        the same load through a minimal relay: an upper limit
  latencydemo --against relay --pairs 10    compare a case with that relay, in 10 pairs of trials
  latencydemo calibrate                     how exact the bench is on this machine

exit codes: 0 valid; 1 invalid, failed or interrupted; 2 wrong flags or settings, or no broker
`)
	flags := newFlags(&options{})
	for _, g := range flagGroups {
		names := g.common
		if all {
			names = slices.Concat(g.common, g.rare)
		}
		if len(names) == 0 {
			continue
		}
		fmt.Fprintf(&b, "\n%s:\n", g.title)
		for _, name := range names {
			b.WriteString(flagLine(flags.Lookup(name)))
		}
	}
	fmt.Fprintf(&b, "\nprofiles: %s\n", strings.Join(presets.ProfileNames(), ", "))
	if !all {
		fmt.Fprintf(&b, "--%s also lists the rare flags: overload, settings, processors and more\n", helpAllFlag)
	}
	return b.String()
}

const helpAllFlag = "help-all"

// flagGroup is a section of the help. --help lists the common flags, and --help-all adds the rare flags.
type flagGroup struct {
	title        string
	common, rare []string
}

// flagGroups must list every flag exactly once, except for hidden flags.
var flagGroups = []flagGroup{
	{"the case; the first of several values is the default", commonCaseFlags, rareCaseFlags},
	{
		"sizes",
		[]string{"total", "duration", "warmup", "allow-undersized"},
		[]string{"max-deliveries", "send-window", "idle-timeout", "seed"},
	},
	{
		"output",
		[]string{"verbose", "json", "session", "dry-run", "version"},
		[]string{"out", "pprof", "diagnose", "trace-every", "conn-stats"},
	},
	{
		"a running broker, with --topology external",
		[]string{"broker", "token", "tls-ca", "broker-admin"},
		[]string{"tenant", "namespace", "stream", "tls-pin", "server-name"},
	},
	{
		"a server of your own, with --system NAME",
		[]string{"serve"},
		[]string{"serve-dir"},
	},
	{
		"several machines, with the word cluster; --token FILE has the secret that all ranks share",
		[]string{"coordinator", "rank", "size"},
		[]string{"roles", "host", "join-timeout"},
	},
	{
		"repeating and comparing",
		[]string{"repeat", "against", "pairs"},
		[]string{"same-process", "no-wait"},
	},
	{"overload, and other special conditions", nil, overloadFlags},
	{"settings", nil, []string{"config", "broker-set", "client-set", "transport-set", "system-set"}},
}

// commonCaseFlags are the most frequently used flags that describe the case (the workload to measure).
var commonCaseFlags = []string{
	"system", "payload", "batch", "fanout", "publishers", "streams", "load", "rate", "acks", "inflight", "policy", "topology",
	"profile",
}

var rareCaseFlags, overloadFlags = otherCaseFlags()

// otherCaseFlags returns the case flags that are not in commonCaseFlags, split into overload flags and the rest.
func otherCaseFlags() (rare, overload []string) {
	for _, f := range workload.Factors { // every parameter of a case
		name := f.FlagName() // empty for a positional argument, as in "latencydemo probe relay"
		switch {
		case name == "" || slices.Contains(commonCaseFlags, name):
			continue
		case f.Overload:
			overload = append(overload, name)
		default:
			rare = append(rare, name)
		}
	}
	return rare, overload
}

// flagLine formats the help for one flag: name, accepted values, description and default.
func flagLine(f *pflag.Flag) string {
	values, text := pflag.UnquoteUsage(f)
	synopsis := strings.TrimSpace("--" + f.Name + " " + values)
	if f.Shorthand != "" {
		synopsis = "-" + f.Shorthand + ", " + synopsis
	}
	defaultIsOff := slices.Contains([]string{"", "0", "0s", "false", "none"}, f.DefValue)
	defaultIsFirst := strings.HasPrefix(values, f.DefValue+"|") // the section title explains this convention
	if !defaultIsOff && !defaultIsFirst {
		text += " (default " + f.DefValue + ")"
	}
	return fmt.Sprintf("  %-26s  %s\n", synopsis, text)
}

// versionText identifies the build. "tree" is a digest of all source files, and "bench" is a digest of the measuring code only.
func versionText(id build.Identity) string {
	dirty := ""
	if optional.OrZero(id.Dirty) {
		dirty = " DIRTY"
	}
	compiler := id.Go
	if id.PGO {
		compiler += ", pgo"
	}
	return fmt.Sprintf("latencydemo  commit %s%s  tree %s  bench %s  binary %s  (%s; %s, quic-go %s)",
		optional.Text(id.Commit), dirty, optional.Text(id.TreeDigest), optional.Text(id.BenchDigest),
		optional.Text(id.BinarySHA256), id.Source, compiler, optional.Text(id.QuicGo))
}

// printDryRun prints what would be measured. With --against, it also prints the probe, the minimal stand-in for the broker that
// the case would be compared with.
func (o *options) printDryRun(w io.Writer, plan *trial.Plan, probe workload.Case) {
	if o.jsonToStdout() {
		described := plan.Describe()
		described.Warnings = plan.Warnings
		_ = json.NewEncoder(w).Encode(described) // Main checks whether stdout could be written
		return
	}
	// Write everything at once. If the reader exits early, as head(1) does, a second write would raise SIGPIPE.
	var b strings.Builder
	printPlan(&b, plan)
	if o.against != workload.ProbeNone {
		fmt.Fprintf(&b, "against    %s\n", probe.Key())
	}
	fmt.Fprint(w, b.String())
}

// printPlan prints the case, its sizes, and each setting with its source.
func printPlan(w io.Writer, p *trial.Plan) {
	described := p.Describe()
	fmt.Fprintf(w, "case       %s\n", p.Case.Key())
	fmt.Fprintf(w, "kind       %s\n", p.Case.LatencyKind())
	fmt.Fprintf(w, "lossless   %s\n", p.Lossless)
	if described.Promise != nil {
		fmt.Fprintf(w, "promise    %s\n", described.Promise)
	}
	fmt.Fprintf(w, "sizes      %s\n", sizesText(&p.Sizes))
	for _, text := range p.Warnings {
		fmt.Fprintf(w, "warning    %s\n", text)
	}
	if p.Case.System != workload.SystemFelix { // the settings of our own broker do not apply
		system := described.Config.System
		for _, key := range slices.Sorted(maps.Keys(system)) {
			fmt.Fprintf(w, "%-10s %s = %v  (%s)\n", "system", key, system[key].Value, system[key].From)
		}
		return
	}
	sections := []string{"broker", "client", "transport"}
	if p.Case.Probe != workload.ProbeNone {
		fmt.Fprintf(w, "probe      %s\n", probeText(&p.Case))
		sections = nil // a probe has no broker and no client to configure
		if p.Case.Transport == workload.TransportQUIC {
			sections = []string{"transport"}
		}
	}
	for _, section := range sections {
		values := p.Settings.Sections[section]
		for _, key := range slices.Sorted(maps.Keys(values)) {
			fmt.Fprintf(w, "%-10s %s = %v  (%s)\n", section, key, values[key].Value, values[key].From)
		}
	}
	for _, key := range settings.Keys() {
		fmt.Fprintf(w, "variable   %s sets %s %s: %s\n", key.Env, key.Section, key.Name, key.Help)
	}
}

// sizesText formats the message counts, idle timeout, seed and duration of a run.
func sizesText(s *trial.Sizes) string {
	total := "auto"
	if s.Total > 0 {
		total = fmt.Sprint(s.Total)
	}
	warmup := "auto"
	if s.Warmup >= 0 {
		warmup = fmt.Sprint(s.Warmup)
	}
	text := fmt.Sprintf("total %s, warm-up %s, idle timeout %v, seed %d", total, warmup, s.IdleTimeout, s.Seed)
	if s.Duration > 0 {
		text += fmt.Sprintf(", duration %v", s.Duration)
	}
	return text
}
