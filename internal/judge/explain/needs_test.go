package explain_test

import (
	"slices"
	"testing"

	"felix/internal/judge/explain"
	"felix/internal/plan/crowded"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained"
)

func withServerRSS(bytes int64) *runrecord.Record {
	return &runrecord.Record{Valid: true, Processes: []runrecord.Process{{Name: "broker", MaxRSSBytes: &bytes}}}
}

func TestNeeds(t *testing.T) {
	crashed := &runrecord.Record{Valid: true}
	crashed.Invalidate(finding.CodeCrash.Reason("planted"))
	disturbed := &runrecord.Record{Valid: true}
	disturbed.Invalidate(finding.CodeBusyMachine.Reason("planted"))
	base, worse, asBad := withServerRSS(100), withServerRSS(400), withServerRSS(300)
	idle, subjects := crowded.Ingredients[0], crowded.Ingredients[1]

	for _, tt := range []struct {
		name                         string
		faults                       bool // head has failed for them, not for its memory
		withoutIdle, withoutSubjects *runrecord.Record
		want                         string
	}{
		{"one is needed", false, base, asBad, "idle connections"},
		{"both are needed", false, base, withServerRSS(150), "idle connections and many subjects"},
		{"none is needed", false, worse, asBad, "no single ingredient of the case"},
		{"a crash is no cure", false, crashed, base, "many subjects"},
		{"a disturbed trial shows nothing", false, disturbed, asBad, "unknown"},
		{"the fault goes away", true, crashed, base, "many subjects"},
	} {
		trials := explain.Trials{Base: []*runrecord.Record{base}, Head: []*runrecord.Record{worse}, OnlyHeadInvalid: tt.faults}
		if !tt.faults {
			trials.KnownWorse = []runrecord.Metric{runrecord.PeakRSSBytes}
		}
		trials.Ablations = []explain.Ablation{{Without: idle}, {Without: subjects}}
		for range 3 {
			trials.Ablations[0].AddPair(base, tt.withoutIdle)
			trials.Ablations[1].AddPair(base, tt.withoutSubjects)
		}
		paragraphs := explained.Paragraphs(explain.Explain("base", "head", []explain.Trials{trials}))
		needs := paragraphs[slices.IndexFunc(paragraphs, func(p explained.Paragraph) bool { return p.Label == "needs" })]
		if got := needs.Lines; len(got) != 3 || slices.Index(got, tt.want) != 0 {
			t.Errorf("%s: %q, want first %q", tt.name, got, tt.want)
		}
	}
}
