package claim_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/judge/claim"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// found are the claims that the pages of these tests quote.
func found(t *testing.T) func(string) (*claim.Claim, error) {
	rate := claimed(t, against(batches, workload.ProbeRelay, 12, 0.9), nil, claim.Choice{})
	p50 := claimed(t, []*runrecord.Record{trial(single, "1", 1, 1234.5)}, nil, claim.Choice{})
	return func(name string) (*claim.Claim, error) {
		switch name {
		case "rate": // 0.900 [0.893, 0.909] n=12, 162.9 / 182.0 MB/s
			return rate, nil
		case "p50": // 1234.5 us
			return p50, nil
		}
		return nil, errors.New("there is none")
	}
}

// The figure that analysis claim prints must be accepted on a page as it is.
func TestPrintedFiguresCanBeQuoted(t *testing.T) {
	for _, unit := range []string{"msg/s", "B/s", "ns", "s/GB"} {
		for _, median := range []float64{567, 118_000, 25_300_000} {
			c := &claim.Claim{Unit: unit, N: 7, Interval: []float64{0.9 * median, 1.1 * median}, Head: claim.Side{Median: median}}
			page := claim.Page{Text: "It has " + c.Figure() + "<!-- claim c -->."}
			if problems := page.Check(func(string) (*claim.Claim, error) { return c, nil }); len(problems) > 0 {
				t.Errorf("%s: %v", page.Text, problems)
			}
		}
	}
}

func TestPage(t *testing.T) {
	find := found(t)
	for _, tt := range []struct{ text, want string }{
		// quoted
		{"It delivers 0.90 [0.89, 0.909] n=12<!-- claim rate --> of it.", ""},
		{"At 4 KiB x 64: 90 %<!-- claim rate --> of the relay, 10 % less<!-- claim rate -->.", ""},
		{"At 4 KiB (that is 163 MB/s against\n182 MB/s<!-- claim rate -->) it is slow.", ""},
		{"In 1.23 ms<!-- claim p50 -->, or 1,235 us<!-- claim p50 -->.", ""},
		{"At 4 KiB it has 0.90<!-- claim rate -->.", "1: 4 is not in claim rate"},
		{"Fine.\n\nIt has\n0.901<!-- claim rate -->.", "4: 0.901 is not in claim rate"},
		{"It has 0.90 MB/s<!-- claim rate -->.", "1: 0.90 MB/s is not in"},
		{"In 1.23 microseconds<!-- claim p50 -->.", "1.23 microseconds is not in"},
		{"It has 0.90<!-- claim other -->.", "1: claim other: there is none"},
		{"It is fast<!-- claim rate -->.", "no number before the marker"},
		// not quoted
		{"It has 0.9 [0.8, 1.0].", "1: [0.8, 1.0]: no claim"},
		{"A median of 55 us.", "median of 55"},
		{"Its p99 is 274 us.", "p99 is 274"},
		{"A p99 3.8 ms, and\np50 is small.", "1: p99 3.8"},
		{"It delivers 391 MB/s.", "1: 391 MB/s"},
		{"It delivers 100.9k msg/s.", "100.9k msg/s"},
		{"0.90<!-- claim rate --> and then\n4.8 s/GB.", "2: 4.8 s/GB"},
		{"- one\n- two (n=8)\n", "2: n=8"},
		{"| case | MB/s |\n|---|---|\n| 4 KiB x 64 | 391 |", "3: 391: no claim"},
		{"| case | MB/s |\n|---|---|\n| 4 KiB x 64 | 0.90<!-- claim rate --> |", ""},
		{"```text\np50 115 us\n```", "2: p50 115: no source"},
		// no figures
		{"It reads at most 9000 messages/s, and waits 500 ms for 64 MiB.", ""},
		{"Write `--slo p99=5ms`, see [that](a.md#n=3), v1.2, <!-- n=3 --> and p99.", ""},
		{"<!-- example -->\n```text\np50 115 us\n```\n```sh\nn=3\n```", ""},
		{"<!-- run 0a -->\n\n```text\np50 115 us\n```\n```text\np50 116 us\n```", "7: p50 116"},
		{"| setting | default |\n|---|---|\n| `a` | 512 |", ""},
	} {
		var got []string
		for _, p := range (claim.Page{Name: "p.md", Text: tt.text}).Check(find) {
			got = append(got, p.String())
		}
		if tt.want == "" && got != nil || tt.want != "" && (len(got) != 1 || !strings.Contains(got[0], tt.want)) {
			t.Errorf("%q: %q, want %q", tt.text, got, tt.want)
		}
	}
}

// A quoted claim fails if its session is gone, or if a trial has another value there.
func TestCheckPages(t *testing.T) {
	dir := t.TempDir()
	page := filepath.Join(dir, "page.md")
	if err := os.WriteFile(page, []byte("0.90<!-- claim rate -->"), 0o644); err != nil {
		t.Fatal(err)
	}
	records := against(batches, workload.ProbeRelay, 12, 0.9)
	c := claimed(t, records, nil, claim.Choice{})
	c.Session = "trials"
	if err := c.Write(filepath.Join(dir, "rate.json")); err != nil {
		t.Fatal(err)
	}
	s := &store.Session{SessionID: store.NewSessionID(), Kind: store.SessionKindSingle, StartedAt: noon}
	check := func(want string) {
		t.Helper()
		problems, quoted, err := claim.CheckPages(dir, dir)
		if err != nil || quoted != 1 {
			t.Fatalf("%d claims, %v", quoted, err)
		}
		if want == "" && len(problems) > 0 || want != "" && (len(problems) != 1 || !strings.Contains(problems[0].String(), want)) {
			t.Errorf("%v, want %q", problems, want)
		}
	}
	check("session.json")
	trials := filepath.Join(dir, "trials")
	if err := store.WriteSession(trials, s); err != nil {
		t.Fatal(err)
	}
	add := func(records ...*runrecord.Record) {
		t.Helper()
		for _, r := range records {
			if err := store.Append(filepath.Join(trials, store.RecordsFile), r); err != nil {
				t.Fatal(err)
			}
		}
	}
	add(records[2:]...)
	check("the session lacks run c1")
	add(records[1])
	records[0].Rates.DeliveredBytesPerSec = to(1.0)
	add(records[0])
	check("run p1 of relay has")
	if err := os.Remove(filepath.Join(trials, store.RecordsFile)); err != nil {
		t.Fatal(err)
	}
	add(against(batches, workload.ProbeRelay, 12, 0.9)...)
	check("")
	if _, _, err := claim.CheckPages(dir, trials); err == nil {
		t.Error("a directory without pages")
	}
}
