package main

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/casetest"
)

func TestReportLeadsWithAnOutage(t *testing.T) {
	s := &store.Session{SessionID: store.NewSessionID(), Kind: store.SessionKindSingle, StartedAt: timeZero}
	soak := casetest.Latency(workload.Case{Payload: 256, Rate: 500}, 200)
	soak.Schema, soak.RunID, soak.SessionID, soak.Limits = runrecord.Schema, store.NewSessionID(), &s.SessionID, []string{"p50 < 1ms"}
	soak.Outages = &runrecord.Outages{
		Count: 1, Ns: 2e9, Restarts: 1,
		First: []runrecord.Outage{{
			AtNs: 5e9, Time: timeZero, Ns: 2e9, Ended: true, Publishers: true, Error: "<b>", Lost: new(int64(7)), Restarted: new(true),
		}},
		Rest: runrecord.Undisturbed{Ns: 1e9, Messages: 500, Latency: &runrecord.Distribution{N: 500, P50Ns: new(int64(20e6))}},
	}
	soak.Invalidate(finding.CodeOutage.Reason("outage"))
	dir := t.TempDir()
	if err := errors.Join(store.WriteSession(dir, s), store.Append(filepath.Join(dir, store.RecordsFile), soak)); err != nil {
		t.Fatal(err)
	}
	_, page := reportOn(t, dir)
	wantAll(t, "the page", page, `<h1 class="bad">Outage at `+timeZero.Local().Format(time.TimeOnly),
		"7 lost; the server restarted; publishers were cut off: &lt;b&gt;", "the rest: p50 20.0", "1ms is broken: 20.0")
}
