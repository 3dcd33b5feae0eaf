package options

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/build"
	"felix/internal/workload"
	"felix/presets"
)

// This file produces the output of --help, --help-all and --version.

const HelpAllFlag = "help-all"

const helpIntroduction = `latencydemo runs one benchmark case over QUIC, and tells whether its figures can be trusted.

usage: latencydemo [flags]
       latencydemo probe raw|relay|echo|echo-relay [flags]
       latencydemo cluster --coordinator HOST:PORT --rank I --size N [flags]
       latencydemo capacity [--slo p99=5ms] [flags]
       latencydemo calibrate [--json FILE] [--out FILE]

  latencydemo                               latency of single messages, 256 B each
  latencydemo --payload 4096 --batch 64     throughput of 4096 B messages in batches
  latencydemo --rate 20000 --duration 10s   latency at a fixed rate
  latencydemo capacity --slo p99=5ms        the highest rate that meets a latency SLO
  latencydemo --broker nats://HOST          a server that runs already
  latencydemo --repeat 10 --batch 64        ten trials, with medians and intervals
  latencydemo probe relay --batch 64        the same load through a minimal relay: an upper limit
  latencydemo --against relay --pairs 10    compare a case with that relay, in 10 pairs of trials
  latencydemo calibrate                     how exact the bench is on this machine

exit codes: 0 valid; 1 invalid, failed or interrupted; 2 wrong flags or settings, or no broker
`

// HelpPage returns the text of --help, or of --help-all if all is set.
func HelpPage(all bool) string {
	var b strings.Builder
	b.WriteString(helpIntroduction)
	flags := newFlags(&Options{})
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
		fmt.Fprintf(&b, "--%s also lists the rare flags: overload, settings, processors and more\n", HelpAllFlag)
	}
	return b.String()
}

// flagGroup is a section of the help.
type flagGroup struct {
	title  string
	common []string // the flags that --help lists
	rare   []string // the flags that --help-all adds
}

// flagGroups must list every flag exactly once, except for hidden flags. A test checks this.
var flagGroups = []flagGroup{
	{
		title:  "the case; the first of several values is the default",
		common: append(workload.FlagNames(workload.GroupShape, workload.GroupCommon), WorkloadFlags...),
		rare:   workload.FlagNames(workload.GroupRare),
	},
	{
		title:  "sizes",
		common: []string{"total", "duration", "warmup", "allow-undersized"},
		rare:   []string{"max-deliveries", "send-window", "idle-timeout", "seed"},
	},
	{
		title:  "output",
		common: []string{"verbose", "json", "session", "dry-run", "version"},
		rare:   []string{"label", "out", "pprof", "diagnose", "trace-every", "conn-stats"},
	},
	{
		title:  "your own server: a running one, or with --system NAME one to start",
		common: []string{"broker", "target", "serve", "token", "tls-ca", "check"},
		rare: []string{
			"sub-broker", "broker-admin", "broker-pprof", "stream", "tenant", "namespace", "user", "token-env", "creds", "nkey",
			"tls-cert", "tls-key", "tls-pin", "server-name", "build", "serve-dir", "ready-timeout",
		},
	},
	{
		title:  "several machines, with the word cluster; --token FILE has the secret that all ranks share",
		common: []string{"coordinator", "rank", "size"},
		rare:   []string{"roles", "host", "join-timeout"},
	},
	{
		title:  "repeating and comparing",
		common: []string{"repeat", "against", "pairs"},
		rare:   []string{"same-process", "no-wait"},
	},
	{
		title: "overload, and other special conditions",
		rare:  workload.FlagNames(workload.GroupOverload),
	},
	{
		title: "settings",
		rare:  []string{"config", "broker-set", "client-set", "transport-set", "system-set"},
	},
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

// PrintVersion identifies this build.
func PrintVersion(stdout, stderr io.Writer, asJSON bool) {
	if asJSON {
		_ = json.NewEncoder(stdout).Encode(version{build.Identify(""), thirdPartyTraits()}) // Run checks stdout
		return
	}
	build.PrintVersion(stdout, stderr, "latencydemo")
}

// version is the JSON form of --version. It tells matrix which systems this program can measure.
type version struct {
	build.Identity
	Systems map[string]workload.Traits `json:"systems"`
}

func thirdPartyTraits() map[string]workload.Traits {
	traits := map[string]workload.Traits{}
	for _, system := range workload.Systems() {
		if system != workload.SystemFelix {
			traits[system.String()] = system.Traits()
		}
	}
	return traits
}
