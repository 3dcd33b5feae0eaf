package verdicts_test

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/verdicts"
	"felix/internal/testkit/displaytest"
)

func TestTwoServersAreNamed(t *testing.T) {
	ofVersions := regexp.MustCompile(`\b(base|head|regression)\b`)
	slower := func(v *verdict.Verdict) {
		m := metric(defaultCases[0], runrecord.P50, 1e5, 1.5, verdict.Fail)
		v.Outcome, v.Metrics[0], v.Reasons = verdict.Fail, m, []verdict.Reason{verdict.Reason{Code: verdict.CodeWorse, Case: m.Case, Metric: m.Metric}.Saying("%s", m.Metric)}
	}
	ends := func(o verdict.Outcome) func(*verdict.Verdict) {
		return func(v *verdict.Verdict) {
			v.Outcome, v.Metrics[1].Improved, v.Reasons = o, false, about("", "%s has too many dropped pairs", verdict.HeadSide)
		}
	}
	for _, tt := range []struct {
		edit    func(*verdict.Verdict)
		systems bool
		want    string
	}{
		{slower, true, "Against nats, redis is better in p99 (1 of 2 cases); worse in p50 (1 of 2 cases), after 16 pairs"},
		{slower, false, "FAIL: against nats, redis is better in p99"},
		{ends(verdict.Pass), true, "Against nats, redis is not worse, after"},
		{ends(verdict.Pass), false, "PASS: against nats, redis is not worse, after"},
		{ends(verdict.Fail), true, "FAIL: redis against nats"},
		{ends(verdict.Inconclusive), true, "INCONCLUSIVE: redis against nats"},
		{ends(verdict.CannotJudge), true, "CANNOT JUDGE: redis against nats"},
	} {
		v := passOf(defaultCases)
		tt.edit(v)
		named := gate.TwoArms{Verdict: v, Sides: contrast.Sides{Base: "nats", Head: "redis"}, SystemsDiffer: tt.systems}
		var md strings.Builder
		if err := verdicts.Of(named).WriteMarkdown(&md); err != nil {
			t.Fatal(err)
		}
		text := displaytest.At(t, 80, func() string { return verdicts.Of(named).Screen.Text(true) })
		hasChart := tt.systems || v.Outcome == verdict.Fail // otherwise nothing has changed
		chart, table := strings.Index(text, "← redis is better"), strings.Index(text, "nats -> redis")
		if !strings.HasPrefix(verdicts.Of(named).Headline, tt.want) || ofVersions.MatchString(text+md.String()) || (chart >= 0) != hasChart || table < chart {
			t.Errorf("want %q, then the chart, and no word about versions:\n%s%s", tt.want, text, &md)
		}
		got, _ := json.Marshal(named)
		if want, err := json.Marshal(v); err != nil || !bytes.Equal(got, want) {
			t.Errorf("the names have changed the JSON (%v):\n%s", err, got)
		}
	}
}
