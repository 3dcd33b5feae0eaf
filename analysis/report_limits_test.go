package main

import (
	"errors"
	"fmt"
	"html"
	"path/filepath"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/casetest"
)

func TestReportLeadsWithTheLimitThatSetTheExitCode(t *testing.T) {
	const broken, open, kept = "rss-growth < 1MB/min", "rss-growth < 12MB/min", "rss-growth < 50MB/min"
	for name, tt := range map[string]struct {
		limits []string
		want   []string
	}{
		"broken":     {[]string{kept, open, broken}, []string{`<h1 class="bad">` + broken + " is broken: 12", "<li>" + kept + " holds"}},
		"not judged": {[]string{kept, open}, []string{`">` + open + " is not judged: 12"}},
		"kept":       {[]string{kept}, []string{"<li>" + kept + " holds: 12"}},
	} {
		for _, kind := range []store.SessionKind{store.SessionKindSingle, store.SessionKindGrid} {
			s := &store.Session{SessionID: store.NewSessionID(), Kind: kind, StartedAt: timeZero}
			soak := casetest.Latency(workload.Case{Payload: 256, Rate: 500}, 200)
			soak.Schema, soak.RunID, soak.SessionID, soak.Case.DurationNs = runrecord.Schema, store.NewSessionID(), &s.SessionID, new(int64(time.Hour))
			soak.Growth = &runrecord.Growth{Memory: runrecord.Trend{Slope: &runrecord.Slope{PerMinute: 12e6, Least: 11e6, Most: 13e6}}}
			if kind == store.SessionKindGrid {
				s.Limits, s.Grid, s.Trials = tt.limits, &store.SessionGrid{Name: "soak"}, new(1)
			} else {
				soak.Limits = tt.limits
			}
			dir := t.TempDir()
			if err := errors.Join(store.WriteSession(dir, s), store.Append(filepath.Join(dir, store.RecordsFile), soak)); err != nil {
				t.Fatal(err)
			}
			_, page := reportOn(t, dir)
			wantAll(t, fmt.Sprintf("%s: the page of a %s session", name, kind), html.UnescapeString(page), tt.want...)
		}
	}
}
