package pairwise_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"felix/internal/cli/caseflags"
	"felix/internal/plan/workload"
	_ "felix/latencydemo/systems" // for their traits
)

// flags holds the values of flags by their names.
type flags map[string]string

// with returns the flags of both. Where they differ, more counts.
func (f flags) with(more flags) flags {
	both := maps.Clone(f)
	maps.Copy(both, more)
	return both
}

func (f flags) args() (args []string) {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		args = append(args, "--"+name+"="+f[name])
	}
	return args
}

func (f flags) String() string { return strings.Join(f.args(), " ") }

// tiny makes a trial short, and lets many run side by side.
var tiny = flags{"system": "jetstream", "warmup": "20", "awake": "off", "idle-timeout": "30s", "allow-undersized": "true"}

// flagsOfKinds needs a row for each of workload.RunKinds. The ramp and the steps are among them, and so are crossed with the rest.
var flagsOfKinds = map[*workload.RunKind][]flags{
	workload.LatencyRun:    {{}, {"rate": "300"}, {"rate": "300", "arrival": "poisson"}},
	workload.RampRun:       {{"rate": "100", "ramp": "300ms"}},
	workload.StepsRun:      {{"rate": "600:100ms,200:400ms"}},
	workload.ThroughputRun: {{"load": "saturate", "batch": "4"}},
	workload.ConsumeRun:    {{"backlog": "2000msgs"}},
	workload.BacklogRun:    {{"backlog": "500msgs", "rate": "1000"}},
	workload.FaultRun:      {{"fault": "at=200ms,run=true", "rate": "50"}},
	workload.ConnectRun:    {{"connect-rate": "60", "idle-conns": "30"}},
	workload.AloneRun:      {{"fanout": "0"}},
	workload.ReplyRun:      {{"reply": "true"}},
	workload.IdleRun:       {{"idle-conns": "3"}},
	workload.ChurnRun:      {{"churn": "20"}},
}

// loads returns the rows of flagsOfKinds, and whatever else two of them make together.
func loads(t *testing.T) (single, paired []flags) {
	t.Helper()
	for _, kind := range workload.RunKinds {
		if len(flagsOfKinds[kind]) == 0 {
			t.Fatalf("flagsOfKinds lacks the kind %q", kind.Name)
		}
		for _, f := range flagsOfKinds[kind] {
			if c, err := caseOf(t, f).Resolve(); err != nil || !slices.Contains(workload.KindsOf(&c), kind) {
				t.Fatalf("%v is not of the kind %q: %v", f, kind.Name, err)
			}
			single = append(single, f)
		}
	}
	for i, a := range single {
		for _, b := range single[i+1:] {
			both := a.with(b)
			if !slices.ContainsFunc(slices.Concat(single, paired), func(f flags) bool { return maps.Equal(f, both) }) {
				paired = append(paired, both)
			}
		}
	}
	return single, paired
}

func caseOf(t *testing.T, load flags) workload.Case {
	t.Helper()
	c, set := workload.NewCase(), pflag.NewFlagSet("", pflag.ContinueOnError)
	caseflags.Add(set, c.Flags())
	if err := set.Parse(load.with(flags{"system": tiny["system"]}).args()); err != nil {
		t.Fatal(err)
	}
	return c
}

// sized returns the flags of a tiny trial of the load.
func sized(t *testing.T, load flags) flags {
	t.Helper()
	c, all := caseOf(t, load), tiny.with(load)
	switch {
	case c.Ramp > 0:
		all["link"] = "rate=4mbit" // so that it ends long before the machine is busy
	case workload.Refuses(&c, workload.UseDuration) != nil: // it ends by itself
	case load["connect-rate"] != "" && load["rate"] == "":
		all["duration"] = "3s" // at the default rate of such a run, a shorter one has too few messages for a limit on the median
	case load["rate"] != "" || workload.Refuses(&c, workload.UseTotal) != nil:
		all["duration"] = "500ms"
	case c.Load == workload.LoadSaturate && !c.Alone():
		all["total"], all["lead"] = "2000", "8KiB"
	case c.Alone():
		all["total"] = "2000"
	default:
		all["total"] = "100"
	}
	return all
}
