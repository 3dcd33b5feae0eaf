package summary

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	_ "felix/internal/testkit/hermetic"
)

// The user may ask for a lossless run, but a running broker may be set to drop messages. The summary must say so.
func TestPolicyLine(t *testing.T) {
	for _, tt := range []struct {
		policy   workload.LossPolicy
		lossless runrecord.Lossless
		want     string
	}{
		{workload.PolicyLossless, runrecord.LosslessYes, "lossless: full queues block the publishers (settings rule out losses: yes)"},
		{workload.PolicyLossless, runrecord.LosslessNo, "lossless, but the settings let full queues drop messages (settings rule out losses: no)"},
		{workload.PolicyProduction, runrecord.LosslessNo, "production: full queues drop messages (settings rule out losses: no)"},
	} {
		s := summary{Page: &display.Page{Wide: true}, run: &runrecord.Record{Lossless: tt.lossless}}
		s.run.Case.Policy = tt.policy
		s.head()
		if !strings.Contains(s.String(), tt.want) {
			t.Errorf("%v, lossless %v: got\n%s\nwant %s", tt.policy, tt.lossless, s.String(), tt.want)
		}
	}
}

// Sizes have the binary units of the limits beside them. Small sizes must not be rounded to 0.
func TestHighWaterUnits(t *testing.T) {
	for n, want := range map[int64]string{0: "0.0KiB", 4352: "4.2KiB", 4 << 20: "4.0MiB", 300_000: "0.3MiB"} {
		if got := sizeText(&n); got != want {
			t.Errorf("%d: %q, want %q", n, got, want)
		}
	}
}

// A run that was cut short once printed "-128 of 0 expected messages unaccounted".
func TestUnknownExpectedCount(t *testing.T) {
	counts := runrecord.Counts{ExpectedUnknown: true, Delivered: 128, Unaccounted: -128}
	s := summary{Page: &display.Page{Wide: true}, run: &runrecord.Record{Counts: counts}}
	s.ledger()
	if got := s.String(); !strings.Contains(got, "expected unknown, delivered 128") || strings.Contains(got, "-128") {
		t.Errorf("got %s", got)
	}
}

// The summary tells the price of waking up, unless the processors were kept awake.
func TestPriceOfWaking(t *testing.T) {
	for _, awakeBy := range []*string{nil, new("loops")} {
		s := summary{Page: &display.Page{Wide: true}, run: &runrecord.Record{
			Host:    runrecord.Host{WakeNs: new(int64(35_000)), AwakeBy: awakeBy},
			Latency: runrecord.Latency{Kind: workload.KindLatency, EndToEnd: &runrecord.Distribution{P50Ns: new(int64(120_000))}},
		}}
		s.waking()
		if got := s.String(); strings.Contains(got, "about 70") != (awakeBy == nil) {
			t.Errorf("kept awake: %v, got %q", awakeBy != nil, got)
		}
	}
}

var rewrite = flag.Bool("rewrite", false, "write the transcripts of README.md and docs/ anew from results/reference")

// Every run that the documents show must be what latencydemo prints for a record in results/reference. So the documents
// cannot claim a result that was never measured.
func TestReadmeTranscripts(t *testing.T) {
	records := map[string]*runrecord.Record{}
	for _, r := range readRecords(t, "../../../results/reference/records.jsonl") {
		records[r.RunID] = r
	}
	const readme = "../../../README.md"
	pages, err := filepath.Glob("../../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range append(pages, readme) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		want, n := printAgain(t, page, string(text), records)
		switch {
		case n == 0 && filepath.Base(page) == "summary.md":
			t.Error("docs/reference/summary.md shows no run")
		case want == string(text):
		case *rewrite:
			if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		default:
			t.Errorf("a transcript in %s is not what its record says: go test ./latencydemo/internal/summary -run Transcripts -rewrite", page)
		}
	}
}

var transcript = regexp.MustCompile("(?s)<!-- run (\\S+)( -v)? -->\n```text\n\\$ [^\n]*\n.*?```\n")

// printAgain prints the runs on a page again, from their records. It returns the new page and the number of runs. The
// comment before a run names its record, and -v if the page shows the long summary.
func printAgain(t *testing.T, page, text string, records map[string]*runrecord.Record) (again string, n int) {
	again = transcript.ReplaceAllStringFunc(text, func(block string) string {
		n++
		found := transcript.FindStringSubmatch(block)
		id, long := found[1], found[2]
		r, ok := records[id]
		if !ok {
			t.Errorf("%s shows run %s, which results/reference does not hold", page, id)
			return block
		}
		if !r.Valid {
			t.Errorf("%s shows run %s, which is invalid: %v", page, id, r.Reasons)
		}
		var b strings.Builder
		Print(&b, r, long != "")
		stored := display.NewPage(&b)
		PrintSession(stored, *r.SessionID, "results/reference")
		b.WriteString(stored.String())
		return "<!-- run " + id + long + " -->\n```text\n$ " + strings.TrimSuffix(r.Rerun, long) + long + "\n" + b.String() + "```\n"
	})
	return again, n
}
