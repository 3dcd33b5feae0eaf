package main

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"regexp"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
	"felix/internal/testkit/casetest"
)

// writeRanking writes a session of matrix rank in which one server is slow, two are equal, and one loses messages.
func writeRanking(t *testing.T) (dir string) {
	t.Helper()
	s := &store.Session{SessionID: store.NewSessionID(), Kind: store.SessionKindAB, StartedAt: time.Now()}
	x := gate.Experiment{Kind: gate.KindRank, ArmFactors: []string{"system"}, Spec: verdict.Spec{Looks: []int{8, 10}}}
	var all []*runrecord.Record
	for _, server := range []struct {
		name   string
		system workload.System
		ack    string
		us     float64
	}{
		{"slow", workload.SystemJetStream, runrecord.AckStored, 2000},
		{"quick", workload.SystemNATS, runrecord.AckReceived, 1000},
		{"equal", workload.SystemRedis, runrecord.AckReceived, 1010},
		{"lossy", workload.SystemMQTT, runrecord.AckReceived, 500},
	} {
		x.Arms = append(x.Arms, gate.Arm{Name: server.name})
		for round := range 9 {
			r := casetest.Latency(workload.Case{System: server.system, Payload: 256}, server.us+float64(round), casetest.NoAnomalies)
			r.SessionID, r.Arm, r.Pair = &s.SessionID, &server.name, &round
			r.Promise = &runrecord.Promise{Ack: server.ack, SlowReader: runrecord.SlowCatchUp}
			if server.name == "lossy" && round == 2 {
				r.Invalidate(finding.CodeLost.Reason("<b>3</b> are missing"))
			}
			all = append(all, r)
		}
	}
	dir = writeSession(t, t.TempDir(), s, all)
	if err := x.Write(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

var wordsOfAGate = regexp.MustCompile(`(?i)\b(head|base|regression)\b`)

func TestRankingIsPrintedAgain(t *testing.T) {
	dir := writeRanking(t)
	for format, wellFormed := range map[string]func([]byte) bool{
		"text": nil, "md": nil, "comment": nil, "github": nil, "json": json.Valid,
		"junit": func(b []byte) bool { return xml.Unmarshal(b, &junitSuite{}) == nil },
	} {
		var stdout, stderr bytes.Buffer
		code := run([]string{"gate", dir, "--format", format}, &stdout, &stderr)
		if code != 1 || wordsOfAGate.Match(stdout.Bytes()) || wellFormed != nil && !wellFormed(stdout.Bytes()) {
			t.Errorf("%s: exit code %d, want 1 for the fault\n%s%s", format, code, &stdout, &stderr)
		}
		wantAll(t, format, stdout.String(), "quick", "lossy", "lost messages", phrase.Either(format == "json", `"aspect": "acks"`, "storage=memory"))
	}
}

func TestRankingHasItsPage(t *testing.T) {
	_, page := reportOn(t, writeRanking(t))
	_, body, _ := strings.Cut(page, "<main>")
	body, _, _ = strings.Cut(body, "</main>")
	text := strings.Join(strings.Fields(tags.ReplaceAllString(body, " ")), " ")
	wantAll(t, "the page", text, "quick and equal share the first rank", "1 quick 1004", "3 slow 2004", "4 lossy", "&lt;b&gt;3")
	if word := wordsOfAGate.FindString(text); word != "" {
		t.Errorf("the page says %q", word)
	}
	table, charts := strings.Index(body, "<table>"), strings.Index(body, "data-kind=")
	if table < 0 || charts < table || !strings.HasPrefix(body[charts:], `data-kind="ranking"`) {
		t.Error("the page does not begin with the ranking and its chart")
	}
}

func TestLevelsAreDrawnAgainstTheirSetting(t *testing.T) {
	for levels, wantTicks := range map[string][]string{
		"1,30,auto": {"30", "no place for prefetch=auto"}, "4KiB,1MiB": {"4 KiB", "1 MiB"}, "50ms,2s": {"50 ms", "2 s"}, "on,off,1": nil,
	} {
		s := &store.Session{SessionID: store.NewSessionID(), Kind: store.SessionKindAB, StartedAt: time.Now()}
		x := gate.Experiment{Kind: gate.KindRank, Set: []string{"system.prefetch=" + levels}, Spec: verdict.Spec{Looks: []int{6}}}
		var all []*runrecord.Record
		for i, level := range strings.Split(levels, ",") {
			name := "prefetch=" + level
			x.Arms = append(x.Arms, gate.Arm{Name: name, Set: []string{"system." + name}})
			for round := range 7 {
				r := casetest.Latency(workload.Case{System: workload.SystemJetStream, Payload: 256}, float64(100<<i+round), casetest.NoAnomalies)
				r.SessionID, r.Arm, r.Pair, r.Rates.PublishedMsgsPerSec = &s.SessionID, &name, &round, new(float64(int(8000)>>i))
				all = append(all, r)
			}
		}
		dir, out := writeSession(t, t.TempDir(), s, all), t.TempDir()
		if err := x.Write(dir); err != nil {
			t.Fatal(err)
		}
		_, pictures := drawn(t, out, "charts", "--session", dir, "--out", out)
		for _, file := range []string{"ranking-system-prefetch.svg", "ranking-rate-system-prefetch.svg"} {
			if picture, exists := pictures[file]; exists != (wantTicks != nil) {
				t.Errorf("%s: %s exists: %v", levels, file, exists)
			} else if exists {
				wantAll(t, levels, textOf(picture), append(wantTicks, "against prefetch")...)
			}
		}
	}
}

func TestRankingOpensInOtherCommands(t *testing.T) {
	dir, out := writeRanking(t), t.TempDir()
	for _, args := range [][]string{{"table", "--session", dir}, {"explain", dir}, {"aggregate", "--session", dir, "--cells", "-"}} {
		var stdout, stderr bytes.Buffer
		if code := run(args, &stdout, &stderr); code != exitOK {
			t.Errorf("%s: exit code %d: %s", args[0], code, &stderr)
		}
		if args[0] == "explain" && !strings.Contains(stdout.String(), "p50 is 99.6 % higher") {
			t.Errorf("%s doubts what the ranking has shown:\n%s", args[0], &stdout)
		}
		wantAll(t, args[0], stdout.String(), "quick", "slow")
	}
	_, pictures := drawn(t, out, "charts", "--session", dir, "--out", out)
	wantAll(t, "the chart", textOf(pictures["ranking.svg"]), "quick and equal share", "faulty")
}
