package options

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/plan/workload"
	"felix/presets"
)

// This file produces the output of --help, --help-all and --version.

const helpExamples = `latencydemo measures a message broker in one case, and tells whether the figures can be trusted.

  latencydemo                                    Felix: the latency of single messages
  latencydemo --system kafka --rate 5k --duration 10s --limit 'p99 < 5ms'
  latencydemo --broker nats://HOST --rate max    the throughput of a server that runs already
  latencydemo --trials 10 --report               medians with intervals, and an HTML page
  latencydemo capacity --limit 'p99 < 5ms'       the highest rate that keeps this limit
`

const helpCommands = `  latencydemo probe raw|relay|echo|echo-relay    the same load without a broker: an upper limit
  latencydemo --against relay --pairs 10         a case against that relay, in pairs of trials
  latencydemo cluster --coordinator HOST:PORT --rank I --size N
  latencydemo calibrate                          how exact the bench is on this machine
  latencydemo completion bash|zsh|fish           a script for your shell
`

const helpExitCodes = `
exit codes: 0 valid; 1 invalid, failed or interrupted; 2 wrong flags, no broker; 3 beyond a --limit
`

// commonFlags are those that most people need.
var commonFlags = strings.Fields(`system broker target token tls-ca  payload batch rate load fanout publishers streams partitions reply backlog
	fault workload  duration total trials limit  pprof conn-stats report session json verbose dry-run`)

// HelpPage returns the text of --help, or of --help-all if all is set.
func HelpPage(all bool) string {
	flags := newFlags(&Options{})
	if !all {
		return helpExamples + "\n" + cli.FlagHelp(flags, commonFlags...) + helpExitCodes +
			cli.HelpAll + " lists every flag, and the commands probe, cluster, calibrate and completion\n"
	}
	var b strings.Builder
	b.WriteString(helpExamples + helpCommands + helpExitCodes)
	for _, g := range flagGroups {
		fmt.Fprintf(&b, "\n%s:\n%s", g.title, cli.FlagHelp(flags, g.names...))
	}
	fmt.Fprintf(&b, "\nprofiles: %s\n", strings.Join(presets.ProfileNames(), ", "))
	return b.String()
}

// flagGroups are the sections of --help-all. They must list every flag exactly once, except for hidden flags. A test checks this.
var flagGroups = []struct {
	title string
	names []string
}{
	{"the case; the first of several values is the default",
		slices.Concat(workload.FlagNames(workload.GroupShape, workload.GroupCommon), caseflags.WorkloadFlags, workload.FlagNames(workload.GroupRare))},
	{"sizes", strings.Fields("total duration warmup allow-undersized max-deliveries send-window idle-timeout seed")},
	{"output", strings.Fields("limit report verbose json session dry-run version label out pprof diagnose trace-every trace-writes conn-stats")},
	{"your own server: a running one, or with --system NAME one to start", strings.Fields(`broker target serve token tls-ca check
		sub-broker broker-admin broker-pprof stream sub-stream tenant namespace user token-env creds nkey tls-cert tls-key tls-pin
		server-name build serve-dir ready-timeout allow-unchecked remove`)},
	{"several machines, with the word cluster; --token FILE has the secret that all ranks share",
		strings.Fields("coordinator rank size roles host join-timeout")},
	{"repeating and comparing", strings.Fields("trials against pairs same-process no-wait")},
	{"overload, and other special conditions", workload.FlagNames(workload.GroupOverload)},
	{"settings", strings.Fields("config broker-set client-set transport-set system-set")},
}

// PrintVersion identifies this build.
func PrintVersion(stdout, stderr io.Writer, asJSON bool) {
	switch nameOnly := os.Getenv(build.NameOnlyEnv) != ""; {
	case asJSON:
		var id build.Identity
		if !nameOnly {
			id = build.Identify("")
		}
		_ = json.NewEncoder(stdout).Encode(version{id, build.Protocol, thirdPartyTraits()}) // Run checks stdout
	case nameOnly:
		fmt.Fprintln(stdout, "latencydemo  (not identified)")
	default:
		build.PrintVersion(stdout, stderr, "latencydemo")
	}
}

// version is the JSON form of --version. It tells matrix whether it can drive this program, and which systems that can measure.
type version struct {
	build.Identity
	Protocol int                        `json:"protocol"`
	Systems  map[string]workload.Traits `json:"systems"`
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
