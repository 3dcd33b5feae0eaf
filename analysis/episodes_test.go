package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/explain"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

var timeZero = time.Date(2026, 12, 1, 8, 34, 23, 8e8, time.UTC)

func episodeAt(at, length time.Duration, cause runrecord.EpisodeCause) runrecord.Episode {
	return runrecord.Episode{AtNs: int64(at), Time: timeZero.Add(at), DurationNs: int64(length), MaxNs: int64(length), Messages: 200, Cause: cause}
}

const hostileLine = `[WRN] </pre><script>alert(1)</script> | *slow*`

// unevenSession writes three trials of 14 s at 500 messages a second. The server is frozen in the second, and busy 40 times
// in the third, whose record has only 8 of these episodes.
func unevenSession(t *testing.T, root string) (dir string, ids [4]string) {
	t.Helper()
	var recurring []runrecord.Episode
	for i := range 40 {
		e := episodeAt(time.Duration(330*i)*time.Millisecond, 30*time.Millisecond, runrecord.EpisodeServerBusy)
		e.PeriodNs = 330e6
		recurring = append(recurring, e)
	}
	s := comparedSession{day: 1, trials: 3, build: buildOf("a", false), speed: usual, names: []string{"rate=500"}}
	s.cases = []workload.Case{{Payload: 256, Rate: 500}}
	s.edit = func(r *runrecord.Record, _, trial int) {
		ids[trial], r.TimeZero, r.Intervals = r.RunID, timeZero, nil
		for i := range int64(140) {
			r.Intervals = append(r.Intervals, runrecord.Interval{AtNs: (i + 1) * 1e8, Published: 50, Delivered: 50, P50Ns: ptr(int64(2e5)), MaxNs: ptr(int64(9e5))})
		}
		switch trial {
		case 2:
			e := episodeAt(6300*time.Millisecond, 405*time.Millisecond, runrecord.EpisodeServerStopped)
			e.Evidence.Sign, e.ServerLines = runrecord.SignFrozen, []string{hostileLine}
			r.Episodes, r.EpisodeTotals = []runrecord.Episode{e}, &runrecord.EpisodeTotals{Count: 1, TailShare: ptr(0.97)}
			r.Drift = []runrecord.Drift{{Of: runrecord.DriftServerMemory, UntilNs: 14e9, From: 40e6, To: 148e6, PerMinute: 12e6}}
			r.Growth = &runrecord.Growth{Memory: runrecord.Trend{Course: runrecord.CourseGrows, From: 40e6, To: 148e6, Ns: 540e9, Slope: &runrecord.Slope{PerMinute: 12e6}}}
		case 3:
			r.Episodes, r.EpisodeTotals = recurring[:8], &runrecord.EpisodeTotals{Count: 40, Recurring: 40, PeriodNs: 330e6}
		}
	}
	dir = s.write(t, root)
	all, err := json.Marshal(recurring)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := store.WriteFile(filepath.Join(dir, store.RunsDir, ids[3]), runrecord.EpisodesFile, all); err != nil {
		t.Fatal(err)
	}
	return dir, ids
}

func wantAll(t *testing.T, what, text string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("%s does not say %q", what, want)
		}
	}
}

func TestARunWithEpisodesBeginsWithItsTimeLine(t *testing.T) {
	root := t.TempDir()
	dir, ids := unevenSession(t, root)
	const title, among = "At 6.3 s the server stopped for 405 ms", "Episodes occur in 2 of the 3 trials"
	clock := timeZero.Add(6300 * time.Millisecond).Local().Format("15:04:05.0")

	_, page := reportOn(t, dir)
	if timeLine, chart := strings.Index(page, `id="time"`), strings.Index(page, "<figure"); timeLine < 0 || chart < timeLine {
		t.Errorf("the time line is at byte %d, the first chart at %d", timeLine, chart)
	}
	wantAll(t, "the page", page, "<h2>"+title+"</h2>", "Trial 2, run ", among, "6.3 s ("+clock, "frozen by a signal",
		"&lt;/pre&gt;&lt;script&gt;alert(1)", "memory rises by 12 MB a minute", "Not recorded in this run: server&#39;s CPU")
	_, page = reportOn(t, "--results", root, ids[3])
	wantAll(t, "the page of trial 3", page, "<h2>Every 330.0 ms the server was busy for up to 30 ms</h2>", "38 more")

	out := t.TempDir()
	files, pictures := drawn(t, out, "charts", dir, "--out", out)
	if !strings.HasPrefix(files, filepath.Join(out, "timeline.svg")) {
		t.Errorf("the time line is not the first chart:\n%s", files)
	}
	wantAll(t, "the picture", textOf(pictures["timeline.svg"]), title, "server stopped, 405 ms", "trial 2, ", among, "msg/s, linear", "Drift: ")
}

// The page of one run must not replace that of its session.
func TestTheReportOfARunLiesBesideItsFiles(t *testing.T) {
	root := t.TempDir()
	dir, ids := unevenSession(t, root)
	var out bytes.Buffer
	if code := run([]string{"report", "--results", root, ids[1]}, &out, &out); code != exitOK {
		t.Fatalf("exit code %d: %s", code, &out)
	}
	if _, err := os.Stat(filepath.Join(dir, store.RunsDir, ids[1], "report.html")); err != nil {
		t.Error(err)
	}
}

func explainText(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if code := run(append([]string{"explain"}, args...), &stdout, &stderr); code != exitOK {
		t.Fatalf("explain %q: exit code %d: %s", args, code, &stderr)
	}
	return stdout.String()
}

func TestExplainBeginsWithTheEpisodesOfARun(t *testing.T) {
	t.Chdir(t.TempDir())
	dir, ids := unevenSession(t, "results")
	for _, args := range [][]string{{ids[2]}, {dir}, {}} {
		text := explainText(t, args...)
		if !strings.HasPrefix(text, "episodes   1 episode holds 97 % of the messages above p99\nat         6.3 s (") {
			t.Errorf("explain %q begins wrongly:\n%s", args, text)
		}
		wantAll(t, text, text, "for 405 ms, server stopped: frozen", hostileLine, "drift      the server's memory rises", "memory     40 MB to 148 MB")
	}
	wantAll(t, "the session", explainText(t, dir), "trial 2, run ", "worst of the 2 among n=3 trials", store.ShortID(ids[3]))
	wantAll(t, "an even run", explainText(t, ids[1]), "episodes   none")
	wantAll(t, "a run with many", explainText(t, ids[3]), "38 more episodes")
	if md := explainText(t, ids[2], "--format", "md"); !strings.Contains(md, "- **at** 6.3 s") || strings.Contains(md, "<script>") {
		t.Errorf("Markdown:\n%s", md)
	}
	var got struct{ Run explain.Run }
	if err := json.Unmarshal([]byte(explainText(t, ids[3], "--format", "json")), &got); err != nil || len(got.Run.Episodes) != 40 {
		t.Errorf("%d episodes in JSON, %v", len(got.Run.Episodes), err)
	}

	explainedSession(t, "old", 2, 0)
	wantAll(t, "an old run", explainText(t, sampleID(2, 1)), "episodes   unknown: the record is of a version")
}

// The episodes of both sides are compared if a tail has changed, and if both sides have looked for them.
func TestAWorseTailComparesEpisodes(t *testing.T) {
	const head = "head: 2 a trial, in 12 of n=12 trials; median 60.0 ms, longest 70.0 ms; 24 server busy; 24 recur, every 1.00 s; " +
		"in (*Store).compact (24 episodes with a CPU profile)"
	for name, tt := range map[string]struct {
		slowsTail, baseIsOld, want bool
	}{"tail": {true, false, true}, "median": {false, false, false}, "old base": {true, true, false}} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			s := explainedSession(t, "ab", 1, 0, func(r *runrecord.Record) {
				if *r.Arm == "head" || !tt.baseIsOld {
					r.TimeZero = timeZero
				}
				if *r.Arm != "head" {
					return
				}
				for i := range 2 {
					e := episodeAt(time.Duration(i)*time.Second, time.Duration(50+20*i)*time.Millisecond, runrecord.EpisodeServerBusy)
					e.PeriodNs, e.Evidence.Inside = 1e9, &runrecord.Inside{Function: "(*Store).compact"}
					r.Episodes = append(r.Episodes, e)
				}
				if d := r.Latency.EndToEnd; tt.slowsTail {
					*d.P99Ns *= 20
				} else {
					*d.P50Ns *= 2
				}
			})
			_, page := reportOn(t, s.Dir)
			text := strings.Join(strings.Fields(explainText(t, s.Dir)), " ")
			for form, says := range map[string]bool{
				"text": strings.Contains(text, "episodes "+head+" base: none in n=12 trials"),
				"page": strings.Contains(page, "<dt>episodes</dt><dd>"+head),
				"JSON": strings.Contains(explainText(t, s.Dir, "--format", "json"), `"trials_with_episodes": 12`),
			} {
				if says != tt.want {
					t.Errorf("the %s compares episodes: %v\n%s", form, says, text)
				}
			}
		})
	}
}
