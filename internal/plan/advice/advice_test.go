package advice_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	_ "felix/internal/testkit/hermetic"
)

func TestOnlyWhatTheCaseAcceptsIsPrinted(t *testing.T) {
	c := workload.PlannedCase{Case: workload.NewCase(), Sizes: workload.Sizes{Total: 500}}
	c.Case.Rate, c.Case.BrokerSet = 1000, map[string]string{"log_capacity": "8"}
	var err error
	if c.Case, err = c.Case.Resolve(); err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		ways        advice.Advice
		flags, grid string
	}{
		{advice.Advice{advice.Set("load", "saturate").Without("rate", "duration", "total")},
			"try --load saturate without --rate and --total", "try load: saturate in the grid without rate and total"},
		{advice.Advice{advice.Set("inflight", 8), advice.Set("rate", 1000), advice.Without("duration"), advice.Set("total", "x"), {}}, "", ""},
		{advice.Advice{advice.Say("buy a disk"), advice.Set("overload", true).Noting("to allow it"), advice.Set("slow", "*:1ms")},
			"buy a disk; or try --overload, to allow it; or --slow '*:1ms'",
			"buy a disk; or try overload: true in the grid, to allow it; or slow: *:1ms in the grid"},
		{advice.Advice{advice.Without("broker.log_capacity"), advice.Set("transport.gso", "off").Set("idle_timeout", "9s")},
			"try the run without --broker-set log_capacity; or --transport-set gso=off --idle-timeout 9s",
			"try the grid without broker.log_capacity; or transport.gso: off and idle_timeout: 9s in the grid"},
	} {
		open := row.ways.For(&c)
		if diff := cmp.Diff([]string{row.flags, row.grid}, []string{open.Hint(advice.AsFlags), open.Hint(advice.AsGrid)}); diff != "" {
			t.Error(diff)
		}
	}
}
