package crossing_test

import (
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/history"
	"felix/internal/judge/absolute"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/rank"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/display"
	"felix/internal/show/runkind"
	"felix/internal/show/table"
	"felix/internal/show/verdicts"
	"felix/presets"
)

// command plays a command on the records of two servers, of which base is sound.
type command struct {
	name     string
	compares bool
	run      func(t *testing.T, base, head *server) (code int, output string)
}

const (
	trials   = 5
	limit    = "p99 < 5ms"
	maxPairs = 60
)

var commands = []command{
	{"latencydemo", false, func(_ *testing.T, _, head *server) (int, string) { return judge(absolute.Run{Trials: head.trials(1)}) }},
	{"--trials", false, func(_ *testing.T, _, head *server) (int, string) {
		return judge(absolute.Run{Trials: head.trials(trials)})
	}},
	{"--against", false, func(_ *testing.T, _, head *server) (int, string) {
		return judge(absolute.Run{Spare: head.trials(1), Trials: head.trials(trials)})
	}},
	{"--limit", false, func(t *testing.T, _, head *server) (int, string) { return judge(limited(t, head.trials(trials)...)) }},
	{"capacity", false, capacity},
	{"matrix run", false, matrixRun},
	{"matrix ab", true, func(t *testing.T, base, head *server) (int, string) { return screen(ab(t, base, head)) }},
	{"matrix ab --arm", true, func(t *testing.T, base, head *server) (int, string) {
		return screen(measure(t, threeArms(), base, base, head))
	}},
	{"matrix sweep", true, sweep},
	{"matrix bisect", true, bisect},
	{"analysis compare", true, compareSessions},
	{"analysis history", true, followHistory},
	{"matrix rank", false, ranking},
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func written(t *testing.T, write func(io.Writer) error) string {
	var text strings.Builder
	must(t, write(&text))
	return text.String()
}

func judge(run absolute.Run) (int, string) {
	v, page := run.Judge(), display.NewPage(io.Discard)
	runkind.VerdictOf(v).AddFaults(page)
	runkind.VerdictOf(v).AddAllowed(page)
	runkind.VerdictOf(v).AddWarnings(page)
	runkind.VerdictOf(v).AddLimits(page)
	return v.ExitCode(), page.String()
}

func limited(t *testing.T, records ...*runrecord.Record) absolute.Run {
	run := absolute.Run{Trials: records}
	must(t, run.Limits.Set(limit))
	return run
}

// capacity doubles the rate from trial to trial.
func capacity(t *testing.T, _, head *server) (int, string) {
	kept := func(r *runrecord.Record) bool { return limited(t, r).Judge().ExitCode() == 0 }
	var result store.Capacity
	records := head.trials(trials)
	for i, r := range records {
		if r.Case.Rate = float64(int(1000) << i); kept(r) {
			result.MsgsPerSec = &r.Case.Rate
		}
	}
	absolute.WeighSearch(&result, records, kept)
	text, err := result.Encode()
	must(t, err)
	return absolute.SearchExitCode(&result, false), string(text)
}

// matrixRun tries a failed trial again, twice.
func matrixRun(t *testing.T, _, head *server) (int, string) {
	var attempts []*runrecord.Record
	for trial := range trials {
		for range 3 {
			r := head.start()
			r.Trial, attempts = &trial, append(attempts, r)
			if r.Error == nil {
				break
			}
		}
	}
	v, page := absolute.OfAttempts(attempts).Judge(), display.NewPage(io.Discard)
	runkind.VerdictOf(v).AddFaults(page)
	runkind.VerdictOf(v).AddWarnings(page)
	return v.ExitCode(), written(t, table.Table{Cases: bycase.Group(attempts)}.Write) + page.String()
}

func twoArms() *gate.Experiment {
	return &gate.Experiment{Kind: gate.KindAB, Arms: []gate.Arm{{Name: pairing.Base}, {Name: pairing.Head}}}
}

func threeArms() *gate.Experiment {
	return &gate.Experiment{Kind: gate.KindAB, Arms: []gate.Arm{{Name: "first"}, {Name: "second"}, {Name: "third"}}}
}

// round returns one trial of each arm.
func round(x *gate.Experiment, pair int, servers ...*server) (records []*runrecord.Record) {
	for i, s := range servers {
		r := s.start()
		r.Arm, r.Pair = &x.Arms[i].Name, &pair
		records = append(records, r)
	}
	return records
}

// measure runs rounds until the built-in gate wants no more. Judging the records again, as analysis gate does, must agree.
func measure(t *testing.T, x *gate.Experiment, servers ...*server) gate.Result {
	g, err := gate.ParseFile(presets.GateFileName, presets.Gate(), time.Now())
	must(t, err)
	const stride = 4 // divides every look, and saves time
	var records []*runrecord.Record
	for pair := range maxPairs {
		if records = append(records, round(x, pair, servers...)...); pair == 0 || pair%stride != 0 {
			continue
		}
		if result, wanted, _ := gate.Decide(x, g.Spec, records); len(wanted) == 0 {
			if again := gate.Judge(x, g.Spec, records); verdicts.Of(again).Headline().Text != verdicts.Of(result).Headline().Text {
				t.Errorf("the session has ended with %q, but its records give %q", verdicts.Of(result).Headline().Text, verdicts.Of(again).Headline().Text)
			}
			return result
		}
	}
	t.Fatalf("no verdict after %d pairs", maxPairs)
	return nil
}

func screen(r gate.Result) (int, string) { return r.ExitCode(), verdicts.Of(r).Text(false) }

func ab(t *testing.T, base, head *server) gate.Result { return measure(t, twoArms(), base, head) }

func sweep(t *testing.T, base, head *server) (int, string) {
	x := threeArms()
	x.Kind, x.Range = gate.KindSweep, &gate.Range{}
	for i, arm := range x.Arms {
		x.Range.Commits = append(x.Range.Commits, gate.Commit{Arm: arm.Name, Position: i})
	}
	return screen(measure(t, x, base, base, head))
}

func ranking(_ *testing.T, base, head *server) (int, string) {
	x := threeArms()
	x.Kind, x.Spec.Looks = gate.KindRank, []int{rank.SureRounds(len(x.Arms))}
	var records []*runrecord.Record
	for pair := range x.Spec.Looks[len(x.Spec.Looks)-1] + 1 {
		records = append(records, round(x, pair, base, base, head)...)
	}
	return screen(rank.Of(x, records))
}

// bisect confirms the regression, and must then take no commit for the wrong side.
func bisect(t *testing.T, base, head *server) (int, string) {
	const found, notWorse, commits = 0, 3, 8
	result, _ := gate.BaseAndHead(ab(t, base, head))
	_, output := screen(result)
	regression, confirmed := verdict.RegressionOf(result.Verdict)
	if !confirmed {
		return notWorse, output
	}
	must(t, regression.Check())
	level := verdict.StepLevel(commits)
	for commit, want := range map[*server]verdict.Side{base: verdict.SideGood, head: verdict.SideBad} {
		var records []*runrecord.Record
		for pair := range verdict.StepPairs + 1 {
			records = append(records, round(twoArms(), pair, base, commit)...)
		}
		pairs, err := pairing.Pairs(records)
		must(t, err)
		if side, seen := regression.SideOf(pairs, level); side != want {
			t.Errorf("%s: a %s commit is %s: %s", verdicts.Effect(&regression), want, side, seen)
		}
	}
	return found, output
}

func session(name string, s *server) compare.Side {
	return compare.Side{Label: name, Session: &store.Session{SessionID: name}, Cells: bycase.Group(s.trials(trials))}
}

func compareSessions(t *testing.T, base, head *server) (int, string) {
	c, err := compare.Sessions(session("old", base), session("new", head))
	must(t, err)
	report := &compare.Report{Comparisons: []*compare.Comparison{c}}
	return report.ExitCode(), written(t, report.WriteText)
}

// followHistory has ten sessions of base, and then two of head.
func followHistory(t *testing.T, base, head *server) (int, string) {
	var sessions []compare.Side
	for i := range 12 {
		s := *base
		if i >= 10 {
			s = *head
		}
		sessions = append(sessions, session(strconv.Itoa(i), &s))
	}
	report := history.Build(sessions, history.Options{Level: history.DefaultLevel, FailOn: 0.1})
	return report.ExitCode(), written(t, report.WriteText)
}
