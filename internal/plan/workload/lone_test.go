package workload_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"felix/internal/plan/workload"
)

func resolvedFromFlags(t *testing.T, args []string) workload.Case {
	t.Helper()
	c := workload.NewCase()
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	for _, f := range c.Flags() {
		if added := flags.VarPF(f.Value, f.Name, "", f.Help); f.Value.Type() == "bool" {
			added.NoOptDefVal = "true"
		}
	}
	if err := flags.Parse(args); err != nil {
		t.Fatal(err)
	}
	c, err := c.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestWhatAClosedLoopWaitsFor(t *testing.T) {
	type waits struct{ Lone, AcksOnly bool }
	lone, acksOnly, neither := waits{Lone: true}, waits{AcksOnly: true}, waits{}
	for flags, want := range map[string]waits{
		"":                                  lone,
		"--fanout 10 --publishers 8":        lone,
		"--system nats --group-size 3":      lone,
		"--system kafka --partitions 4":     lone,
		"--topology split --acks per_batch": lone,
		"--idle-conns 100":                  lone,
		"--load closed":                     acksOnly,
		"--inflight 1":                      acksOnly,
		"--inflight 4":                      acksOnly,
		"--slow *:1MB":                      acksOnly,
		"--stall 0.0:1s:1s":                 acksOnly,
		"--topology cluster":                acksOnly,
		"--system jetstream --fault kill":   acksOnly,
		"--system nats --reply":             neither,
		"--fanout 0 --load closed":          neither,
		"--batch 8 --acks per_batch":        neither,
		"--rate 100":                        neither,
	} {
		c := resolvedFromFlags(t, strings.Fields(flags))
		if diff := cmp.Diff(want, waits{c.Lone, c.WaitsForAcksOnly()}); diff != "" {
			t.Errorf("%q:\n%s", flags, diff)
		}
		if got := strings.Contains(c.Key(), "waits=delivery"); got != want.Lone {
			t.Errorf("%q has the key %s", flags, c.Key())
		}
		again, err := c.Resolve()
		if diff := cmp.Diff([]workload.Case{c, c}, []workload.Case{again, resolvedFromFlags(t, c.Args())}); diff != "" || err != nil {
			t.Errorf("%q, resolved again and from its own flags: %v\n%s", flags, err, diff)
		}
	}
}
