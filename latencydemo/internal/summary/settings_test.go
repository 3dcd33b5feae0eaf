package summary

import (
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

func TestSummaryTellsWhatTheCaseKeyDoesNot(t *testing.T) {
	c, err := workload.Case{PubConns: 8}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	r := &runrecord.Record{Case: runrecord.Case{Case: c}, Rates: runrecord.Rates{PubConnsUsed: 1}}
	r.Config.Broker = map[string]runrecord.Setting{
		"core_shards":      {Value: int64(2), From: "env FELIX_CORE_SHARDS"},
		"ring_max_bytes":   {Value: 1e9, From: "yaml b.yml:3"},
		"pub_ingress_wait": {Value: true, From: "policy lossless"},
	}
	for _, verbose := range []bool{false, true} {
		var out strings.Builder
		Print(&out, r, verbose)
		for _, want := range []string{
			"settings    core_shards=2 (FELIX_CORE_SHARDS)  ring_max_bytes=1000000000 (b.yml:3)\n",
			"1 of the 8 connections carried every publish",
		} {
			if !strings.Contains(out.String(), want) {
				t.Errorf("want %q in:\n%s", want, &out)
			}
		}
	}
}
