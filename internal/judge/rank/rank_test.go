package rank_test

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"felix/internal/judge/absolute"
	"felix/internal/judge/gate"
	"felix/internal/judge/rank"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/display"
	"felix/internal/show/doc"
	"felix/internal/show/ranks"
	"felix/internal/testkit/casetest"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
)

type edit = func(*runrecord.Record)

// server plays one with a p50 of about us.
type server struct {
	name  string
	us    float64
	edits []edit
}

func at(name string, us float64, edits ...edit) server { return server{name, us, edits} }

// in applies the edits only in some rounds.
func in(rounds []int, edits ...edit) edit {
	return func(r *runrecord.Record) {
		for _, e := range edits {
			if slices.Contains(rounds, *r.Pair) {
				e(r)
			}
		}
	}
}

func reason(code finding.Code) edit {
	return func(r *runrecord.Record) { r.Invalidate(code.Reason("planted")) }
}

func times(factor func(round int) float64) edit {
	return func(r *runrecord.Record) {
		*r.Latency.EndToEnd.P50Ns = int64(float64(*r.Latency.EndToEnd.P50Ns) * factor(*r.Pair))
	}
}

func promising(system workload.System, ack string, tls bool) edit {
	return func(r *runrecord.Record) {
		r.Case.System, r.Promise = system, &runrecord.Promise{Ack: ack, SlowReader: runrecord.SlowCatchUp, TLS: tls}
	}
}

func withUsage(r *runrecord.Record) {
	r.Processes[0].Name, r.Processes[0].MaxRSSBytes, r.Counts.Published = "broker", new(int64(25e6)), 10
}

func experiment(servers ...server) *gate.Experiment {
	x := &gate.Experiment{Kind: gate.KindRank, Spec: verdict.Spec{MaxPairs: rank.MaxRounds}}
	for _, s := range servers {
		x.Arms = append(x.Arms, gate.Arm{Name: s.name})
	}
	return x
}

// play returns the records of a warm-up and so many rounds.
func play(rounds int, servers ...server) (records []*runrecord.Record) {
	template := casetest.Latency(workload.Case{Payload: 256}, 1, casetest.NoAnomalies)
	for round := range rounds + 1 {
		for i, s := range servers {
			jitter := 1 + 0.002*float64((round*(i+2))%5)
			r, ns := new(*template), 1000*s.us*jitter
			r.RunID, r.Arm, r.Pair, r.Processes = fmt.Sprint(s.name, "-", round), &s.name, &round, slices.Clone(r.Processes)
			r.Latency.EndToEnd = &runrecord.Distribution{N: 1000, P50Ns: new(int64(ns)), P99Ns: new(int64(4 * ns))}
			for _, e := range s.edits {
				e(r)
			}
			records = append(records, r)
		}
	}
	return records
}

// order returns "1 a, 1 b, 3 c".
func order(r *rank.Ranking) string {
	var rows []string
	for i := range r.Servers {
		rows = append(rows, ranks.RankText(&r.Servers[i])+" "+r.Servers[i].Name)
	}
	return strings.Join(rows, ", ")
}

// check compares ranks and exit code, looks for words on the screen, and holds every output to its form.
func check(t *testing.T, r *rank.Ranking, wantRanks string, wantCode int, words ...string) {
	t.Helper()
	screen := ranks.Document(r).Text(false)
	t.Log("\n" + screen)
	if n := strings.Count(screen, "\n"); n > doc.MaxLines {
		t.Errorf("%d lines, want at most %d", n, doc.MaxLines)
	}
	if got := order(r); got != wantRanks || r.ExitCode() != wantCode {
		t.Errorf("ranks %q and exit code %d, want %q and %d", got, r.ExitCode(), wantRanks, wantCode)
	}
	for _, w := range words {
		if !strings.Contains(strings.Join(strings.Fields(screen), " "), w) {
			t.Errorf("the screen does not say %q", w)
		}
	}
	for line := range strings.Lines(ranks.Document(r).Text(true)) {
		if utf8.RuneCountInString(line) > display.Columns+1 || strings.Contains(line, "NaN") || strings.Contains(line, "%!") {
			t.Errorf("line %q", line)
		}
	}
	if _, err := json.Marshal(r); err != nil {
		t.Error(err)
	}
}

func TestRanks(t *testing.T) {
	all := []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10}
	lose := func(n int64) edit { return casetest.Anomaly(runrecord.PhaseMeasurement, runrecord.AnomalyLost, n) }
	drift := times(func(round int) float64 { return math.Pow(1.2, float64(round)) })
	erratic := times(func(round int) float64 { return []float64{0.7, 1.4}[round%2] })
	obscured := func(ownShare float64) edit {
		return func(r *runrecord.Record) {
			ns := *r.Latency.EndToEnd.P50Ns
			r.OwnDelays = &runrecord.OwnDelays{EndToEnd: []runrecord.OwnShare{{Percentile: 50, Ns: ns, OwnNs: int64(ownShare * float64(ns))}}}
		}
	}
	a, c := at("a", 1000), at("c", 2000)
	for _, tt := range []struct {
		name    string
		rounds  int
		servers []server
		ranks   string
		code    int
		words   []string
	}{
		{"a tie", 6, []server{c, a, at("b", 1010)}, "1 a, 1 b, 3 c", 0,
			[]string{"a and b share the first rank by median latency after 6 rounds", "within 10 %", "n=6", "p50 us"}},
		{"significant but trivial", 10, []server{a, at("b", 1040)}, "1 a, 1 b", 0, nil},
		{"four in eight rounds", 8, []server{a, at("b", 1200), c, at("d", 20000)}, "1 a, 2 b, 3 c, 4 d", 0, []string{"a is first"}},
		{"a chain", 10, []server{a, at("b", 1040), at("d", 1085), c}, "1 a, 1 b, 1 d, 4 c", 0, []string{"although a is better than d"}},
		{"not shown to be equal", 10, []server{a, at("b", 1000, erratic)}, "1 a, 1 b", 0, []string{"does not show that they are equal"}},
		{"too few rounds", 3, []server{a, c}, "1? a, 1? c", 1, []string{"Too few trials", "at least 6 valid rounds"}},
		{"a machine that drifts", 10, []server{at("a", 1000, drift), at("b", 1200, drift), at("c", 1500, drift), at("d", 2000, drift)},
			"1 a, 2 b, 3 c, 4 d", 0, nil},
		{"one wild trial, which costs rounds", 16, []server{at("a", 1000, in([]int{4}, times(func(int) float64 { return 50 }))), c, at("d", 4000), at("e", 8000)},
			"1 a, 2 c, 3 d, 4 e", 0, nil},
		{"one process", 6, []server{at("a", 1000, func(r *runrecord.Record) { r.ServerID = "kept" }), c}, "1 a, 2 c", 0, []string{"n=6"}},
		{"a fault in the warm-up", 6, []server{at("b", 10, in([]int{0}, reason(finding.CodeLost))), a, c}, "1 a, 2 c, 3 b", 1,
			[]string{"b comes last, because it has a fault: lost messages in 1 of 7 trials"}},
		{"overloaded", 6, []server{at("b", 10, reason(finding.CodeRateNotAchieved)), a}, "1 a, 2 b", 1,
			[]string{"Only a can be ranked", "cannot carry the load"}},
		{"behind when cold or disturbed", 8, []server{a, at("c", 2000, in([]int{0, 3}, reason(finding.CodeRateNotAchieved)), in([]int{3}, casetest.Noise("noisy")))},
			"1 a, 2 c", 0, []string{"set aside c: fell behind in 2 of 9", "noisy machine: other programs used it in 1 of 18 trials"}},
		{"noise excuses no loss", 8, []server{c, at("a", 1000, in([]int{3}, casetest.Noise("noisy"), reason(finding.CodeDrainTooSlow), reason(finding.CodeLost)))},
			"1 c, 2 a", 1, nil},
		{"spoilt by the bench", 10, []server{at("b", 10, in(all[2:], reason(finding.CodeGeneratorBound))), a, c}, "1 a, 2 c, - b", 1,
			[]string{"b has no rank, because it could not be measured: late generator in 9 of 11"}},
		{"drops a few", 6, []server{at("b", 500, lose(2)), a}, "1 b, 2 a", 0, []string{"0.2 % of the messages of b never arrived", "lost 14 of"}},
		{"drops many", 6, []server{at("b", 500, lose(300)), a, c}, "1 a, 2 c, 3 b", 0, []string{"because it drops messages: 30.0 %"}},
		{"an upper bound wins", 6, []server{at("a", 50e3, obscured(0.9)), at("c", 100e3)}, "1 a, 2 c", 0, []string{"(bench)"}},
		{"an upper bound does not lose", 6, []server{at("a", 50e3), at("c", 100e3, obscured(0.9))}, "1 a, 1 c", 0, nil},
		{"long names", 6, []server{at(strings.Repeat("a", 40), 1000, withUsage), at(strings.Repeat("c", 120), 2e6, withUsage)},
			"1 " + strings.Repeat("a", 40) + ", 2 " + strings.Repeat("c", 120), 0, nil},
		{"unequal", 8, []server{
			at("nats", 100, withUsage, promising(workload.SystemNATS, runrecord.AckNone, false)),
			at("redis", 150, withUsage, promising(workload.SystemRedis, runrecord.AckReceived, false)),
			at("staging", 1171, promising(workload.SystemRedis, runrecord.AckReceived, false)),
			at("kafka", 2060, withUsage, promising(workload.SystemMQTT, runrecord.AckStored, true)),
		}, "1 nats, 2 redis, 3 staging, 4 kafka", 0, []string{
			"UNEQUAL", "none for nats; received for redis and staging; stored for kafka. --acks none", "--system-set tls=off",
			"25.0 none stored, TLS", // one row
		}},
		{"JetStream needs acks", 6, []server{
			at("a", 100, promising(workload.SystemFelix, runrecord.AckReceived, true)), at("b", 200, promising(workload.SystemJetStream, runrecord.AckStored, false)),
		}, "1 a, 2 b", 0, []string{"storage=memory for b", "TLS for b makes"}},
		{"only the warm-up", 0, []server{a, c}, "- a, - c", 1, []string{"No server can be ranked"}},
		{"no records", -1, []server{a, c}, "- a, - c", 1, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			check(t, rank.Of(experiment(tt.servers...), play(tt.rounds, tt.servers...)), tt.ranks, tt.code, tt.words...)
		})
	}
}

func TestHigherRatesComeFirst(t *testing.T) {
	flood := func(mbs float64) edit {
		return func(r *runrecord.Record) {
			arm, pair := r.Arm, r.Pair
			*r = *casetest.Record(casetest.Flood, mbs+float64(*pair), casetest.Anomaly(runrecord.PhaseMeasurement, runrecord.AnomalyLost, 100))
			r.Arm, r.Pair = arm, pair
		}
	}
	servers := []server{at("slow", 1, flood(100)), at("fast", 1, flood(400))}
	check(t, rank.Of(experiment(servers...), play(6, servers...)), "1 fast, 2 slow", 0, "delivered MB/s", "queueing p99", "0.26")
}

func TestWhatTheExperimentSays(t *testing.T) {
	servers := []server{at("a", 1000, promising(workload.SystemNATS, runrecord.AckNone, true)), at("c", 2000, promising(workload.SystemNATS, runrecord.AckNone, false))}
	x := experiment(append(servers, at("down", 0))...)
	x.Arms[0].OneProcess, x.Arms[0].Target = true, &deployment.Target{Broker: "127.0.0.1:4222"}
	x.Arms[2].Dropped = "connection refused"
	r := rank.Of(x, play(6, servers...))
	check(t, r, "1 a, 2 c, - down", 1, "could not be measured: connection refused", "one process served all trials of a", "TLS for c makes")
	if !r.Settled {
		t.Error("the ranking waits for a server that has left")
	}
}

func TestLimitAtARate(t *testing.T) {
	servers := []server{at("a", 1000), at("c", 2000)}
	for text, want := range map[string]struct {
		code  int
		words string
	}{
		"p99 < 9ms": {0, "is kept by a and c"},
		"p99 < 5ms": {3, "is kept by a; broken by c (median 80"},
		"p90 < 5ms": {1, "not judged for a"},
	} {
		limit, err := absolute.ParseLimit(text)
		if err != nil {
			t.Fatal(err)
		}
		x := experiment(servers...)
		x.Spec.Limits = []absolute.Limit{limit}
		check(t, rank.Of(x, play(6, servers...)), "1 a, 2 c", want.code, want.words)
	}
}

func TestByCapacity(t *testing.T) {
	limit, err := absolute.ParseLimit("p99 < 5ms")
	if err != nil {
		t.Fatal(err)
	}
	found := func(low, rate, high float64) *store.Capacity {
		return &store.Capacity{Low: &low, MsgsPerSec: &rate, High: &high, Trials: 12}
	}
	open := &store.Capacity{Low: new(8000.0), MsgsPerSec: new(9000.0), Trials: 3}
	atLeast := &store.Capacity{Low: new(39e3), MsgsPerSec: new(40e3), AtLeast: true, Trials: 9}
	for _, tt := range []struct {
		a, b  *store.Capacity
		ranks string
		code  int
		words string
	}{
		{found(9800, 10e3, 10200), found(19e3, 20e3, 21e3), "1 b, 2 a", 0, "b is first by capacity at p99 < 5ms"},
		{found(9800, 10e3, 10200), found(9900, 10100, 10300), "1 b, 1 a", 0, "within 10 %"},
		{found(9800, 10e3, 10200), atLeast, "1 b, 2 a", 0, ">=40.0k [39.0k, ?]"},
		{found(79e3, 80e3, 81e3), atLeast, "1 a, 1 b", 0, "cannot be told apart"},
		{found(19e3, 20e3, 21e3), open, "1? a, 1? b", 1, "Give the search more time"},
		{found(9800, 10e3, 10200), &store.Capacity{Trials: 4}, "1 a, 2 b", 1, "keeps the limit at no rate"},
		{found(9800, 10e3, 10200), &store.Capacity{MsgsPerSec: new(9e5), Faults: "crash in 1 of 4 trials"}, "1 a, 2 b", 1, "crash in 1"},
	} {
		servers := []server{at("a", 1000), at("b", 2000)}
		x := experiment(servers...)
		x.ByCapacity, x.Spec.Limits, x.Arms[0].Capacity, x.Arms[1].Capacity = true, []absolute.Limit{limit}, tt.a, tt.b
		check(t, rank.Of(x, play(2, servers...)), tt.ranks, tt.code, tt.words)
	}
}

func TestMeasuringEndsWhenDecided(t *testing.T) {
	clearly := []server{at("a", 100), at("b", 200), at("c", 400), at("d", 800, reason(finding.CodeCrash))}
	unclear := []server{at("a", 100), at("b", 100, times(func(round int) float64 { return []float64{0.7, 1.4}[round%2] })), clearly[2], clearly[3]}
	for rounds := range rank.MaxRounds + 1 {
		r := rank.Of(experiment(clearly...), play(rounds, clearly...))
		if want := rounds >= stat.FewestPairs; r.Settled != want {
			t.Errorf("clear differences after %d rounds: settled is %t", rounds, r.Settled)
		}
		if r.IsOut("d") != (rounds > 0) || r.IsOut("a") {
			t.Errorf("after %d rounds: d is out: %t, and a: %t", rounds, r.IsOut("d"), r.IsOut("a"))
		}
		if r := rank.Of(experiment(unclear...), play(rounds, unclear...)); r.Settled != (rounds == rank.MaxRounds) {
			t.Errorf("an open pair after %d rounds: settled is %t", rounds, r.Settled)
		}
	}
}

// TestErrorRates plays whole sessions. Each process of a server has its luck, each round its state of the machine, and each
// trial its noise, all given as the standard deviation of a logarithm.
func TestErrorRates(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const sessions, leastRight = 100, 95
	for _, tt := range []struct {
		name                 string
		us                   []float64
		luck, machine, trial float64
		want                 []int
	}{
		{"1, 1 and 2 ms", []float64{1000, 1000, 2000}, 0.02, 0.05, 0.03, []int{1, 1, 3}},
		{"1, 1 and 2 ms, noisy", []float64{1000, 1000, 2000}, 0.02, 0.15, 0.15, []int{1, 1, 3}},
		{"four equal ones, noisy", []float64{1000, 1000, 1000, 1000}, 0, 0.15, 0.3, []int{1, 1, 1, 1}},
		{"at the margin", []float64{1000, 1050}, 0, 0, 0.03, []int{1, 1}},
		{"steps of 30 %", []float64{1000, 1300, 1690, 2197}, 0.01, 0.05, 0.05, []int{1, 2, 3, 4}},
	} {
		rng := rand.New(rand.NewPCG(1, 2))
		noise := func(sd float64) float64 { return math.Exp(sd * rng.NormFloat64()) }
		right := 0
		for range sessions {
			machine := map[int]float64{}
			var servers []server
			for i, us := range tt.us {
				us *= noise(tt.luck)
				servers = append(servers, at(fmt.Sprint(i), us, func(r *runrecord.Record) {
					if machine[*r.Pair] == 0 {
						machine[*r.Pair] = noise(tt.machine)
					}
					*r.Latency.EndToEnd.P50Ns = int64(us * 1000 * machine[*r.Pair] * noise(tt.trial))
				}))
			}
			if slices.Equal(ranksAtTheEnd(servers), tt.want) {
				right++
			}
		}
		t.Logf("%s: ranks %v in %d of %d sessions", tt.name, tt.want, right, sessions)
		if right < leastRight {
			t.Errorf("%s: want them in at least %d", tt.name, leastRight)
		}
	}
}

// ranksAtTheEnd returns the ranks of the servers, in their order, after the first round that settles them.
func ranksAtTheEnd(servers []server) (ranks []int) {
	x := experiment(servers...)
	records, r := play(rank.MaxRounds, servers...), &rank.Ranking{}
	for rounds := stat.FewestPairs; !r.Settled; rounds++ {
		r = rank.Of(x, records[:(rounds+1)*len(servers)])
	}
	for _, s := range servers {
		ranks = append(ranks, r.Servers[slices.IndexFunc(r.Servers, func(row rank.Server) bool { return row.Name == s.name })].Rank)
	}
	return ranks
}

func TestProvisosStandInTheHeadlineAndTheRow(t *testing.T) {
	behind := func(r *runrecord.Record) { r.Warn(finding.CodeAcksAhead.Warning("planted")) }
	servers := []server{at("a", 100, behind), at("b", 200, casetest.DropTenth)}
	check(t, rank.Of(experiment(servers...), play(10, servers...)), "1 a, 2 b", 0,
		"a (behind) is first", "] (behind)", "] (10.0 % dropped)", "(behind) means")
}

func TestReportedUsageIsMarked(t *testing.T) {
	reports := func(r *runrecord.Record) {
		r.Counts.Published = 10
		r.Processes[0] = runrecord.Process{Name: "broker", Reported: &runrecord.ReportedUsage{CPUNs: new(int64(1e5)), MaxRSSBytes: new(int64(40e6))}}
	}
	servers := []server{at("near", 100, withUsage), at("far", 200, reports)}
	r := rank.Of(experiment(servers...), play(6, servers...))
	check(t, r, "1 near, 2 far", 0, "40.0 (reported)", "not comparable")
	if near, far := r.Servers[0], r.Servers[1]; near.Memory.Reported || !far.Memory.Reported || !far.CPU.Reported {
		t.Errorf("near %+v, far %+v and %+v", near.Memory, far.Memory, far.CPU)
	}
}
