package load_test

import (
	"os"
	"path/filepath"
	"testing"

	"felix/analysis/internal/load"
	"felix/internal/runrecord"
)

// A record that is too large has its histogram in a file beside it. Charts and exports left such trials out without a word.
// Those were the trials with the slowest messages, so the tail looked better than it was.
func TestHistogramBesideRecord(t *testing.T) {
	s := &runrecord.Session{Dir: t.TempDir(), SessionID: "s"}
	if err := os.MkdirAll(s.RunDir("r"), 0o755); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{
		s.RecordsPath(): `{"schema":"felix.run/1","run_id":"r","session_id":"s","latency":{"end_to_end":{"n":5}}}` + "\n",
		filepath.Join(s.RunDir("r"), runrecord.HistogramsFile): `{"end_to_end":{"n":5,"hdr":"HISTF"}}`,
	} {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got := ""
	_, err := load.Read([]*runrecord.Session{s}, func(r *load.Record) error {
		if hdr := r.Latency.EndToEnd.HDR; hdr != nil {
			got = *hdr
		}
		return nil
	}, t.Errorf)
	if err != nil || got != "HISTF" {
		t.Errorf("histogram %q, %v; want that of the file", got, err)
	}
}
