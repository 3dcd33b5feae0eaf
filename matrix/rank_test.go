//go:build unix

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

// server writes the target file of a fake server that behaves as the word says (see fakePair), and returns it as an argument.
func (b *bench) server(label, behaviour string) string {
	b.t.Helper()
	if err := os.Mkdir(filepath.Join(b.dir, label), 0o755); err != nil {
		b.t.Fatal(err)
	}
	b.file(label+"/built", behaviour)
	return label + "=" + b.file(label+"/t.yml", "system: redis\nserve: ./server {port}\n")
}

// rank returns the arguments for a ranking in the session s, without pauses between trials.
func (b *bench) rank(args ...string) []string {
	return append([]string{"rank", "--cooldown", "0", "--bin", executable(b.t), "--session", "s"}, args...)
}

// wantRanks checks the order and the ranks in the session s, and returns the number of trials of each server.
func (b *bench) wantRanks(want string) (trials map[string]int) {
	b.t.Helper()
	var ranking struct {
		Servers []struct {
			Name string
			Rank json.Number
		}
	}
	text, err := os.ReadFile(filepath.Join(b.dir, "s", "verdict.json"))
	if err == nil {
		err = json.Unmarshal(text, &ranking)
	}
	var got []string
	for _, s := range ranking.Servers {
		got = append(got, s.Name+"="+s.Rank.String())
	}
	if err != nil || strings.Join(got, " ") != want {
		b.t.Errorf("ranks %q, %v; want %s", got, err, want)
	}
	records, _ := b.records(filepath.Join(b.dir, "s"))
	trials = map[string]int{}
	for _, r := range records {
		trials[*r.Arm]++
	}
	return trials
}

// Servers that fail come last and get few trials, and the others are ranked. A password is stored nowhere.
func TestRankGoesOnWithoutFailedServers(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:refuse")
	printed := b.want(1, `round 1 of the case: crashes FAILED: crash, fast p50 \S+ us, slow p50`, b.rank(
		b.server("slow", "slow"), b.server("crashes", "crash"), b.server("gone", "refuse"), b.server("fast", "fast"),
		"down=redis://u:"+servertest.Password+"@"+fakeHeadAddr, "--rate", "1000")...)
	trials := b.wantRanks("fast=1 slow=2 crashes=3 gone=0 down=0")
	if trials["crashes"] != 2 || trials["gone"] != 1 || trials["down"] != 0 || trials["slow"] < 7 || trials["slow"] != trials["fast"] {
		t.Errorf("trials: %v", trials)
	}
	x, err := gate.ReadExperiment(filepath.Join(b.dir, "s"))
	if err != nil || strings.Join(x.ArmNames(), " ") != "slow crashes gone fast down" || x.Arms[4].Dropped != "--broker-set: unknown key" {
		t.Errorf("ab.json: %+v, %v", x, err)
	}
	wantNoPassword(t, printed, filepath.Join(b.dir, "s"))

	b.want(1, `recorded +\d+ trials already`, "rank", "--resume", "s")
	if again := b.wantRanks("fast=1 slow=2 crashes=3 gone=0 down=0"); again["fast"] != trials["fast"] || again["gone"] != 1 {
		t.Errorf("a finished session has run further trials: %v", again)
	}
	b.want(2, `this is a session of matrix rank`, "ab", "--resume", "s")
	b.want(0, `\(rank\)`, "sessions", "list", "--results", ".")
}

// The bench does not see why a running server is gone between two trials, so it must not call that server faulty.
func TestRankDoesNotBlameAServerThatIsNotReached(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:vanish")
	b.want(1, `far has no rank, because it could not be measured`, b.rank(b.server("fast", "fast"), "far=redis://"+fakeHeadAddr, "--rate", "1000")...)
	if trials := b.wantRanks("fast=1 far=0"); trials["far"] < 2 {
		t.Errorf("trials: %v, want valid ones of far before it vanishes", trials)
	}
	records, _ := b.records(filepath.Join(b.dir, "s"))
	for _, r := range records {
		if r.HasFault() {
			t.Errorf("%s is blamed: %v", *r.Arm, r.MainFinding())
		}
	}
}

func TestRankResumesWithItsSecrets(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:interrupt")
	url := "redis://u:" + servertest.Password + "@" + fakeHeadAddr
	printed := b.want(1, `resume with: matrix rank --resume s 'own=redis://\S*\*\*\*@`,
		b.rank(b.server("fast", "fast"), "own="+url, "--rate", "1000", "--limit", "p99 < 700us")...)
	b.env = append(b.env, "FAKE_AB=none")
	printed += b.want(2, `stores no secrets`, "rank", "--resume", "s")
	printed += b.want(2, `the session has no server other`, "rank", "--resume", "s", "other="+url)
	printed += b.want(2, `--rate cannot be used with --resume`, "rank", "--resume", "s", "--rate", "5")
	printed += b.want(3, `p99 < 700us`, "rank", "--resume", "s", "own="+url)
	b.wantRanks("fast=1 own=2")
	wantNoPassword(t, printed, filepath.Join(b.dir, "s"))
}

// The timer of one level lengthens the trials of all, and a level that is far behind leaves early. Both hold after a resume.
func TestRankLevels(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	b.want(0, `FAKE_LEVEL=crawl is clearly behind`, b.rank("redis", "--set", "env.FAKE_LEVEL=crawl,timer,erratic", "--rate", "1000")...)
	const ranks = "FAKE_LEVEL=timer=1 FAKE_LEVEL=erratic=1 FAKE_LEVEL=crawl=3"
	want := map[string]int{"FAKE_LEVEL=crawl": 7, "FAKE_LEVEL=timer": 21, "FAKE_LEVEL=erratic": 21}
	if diff := cmp.Diff(want, b.wantRanks(ranks)); diff != "" {
		t.Error(diff)
	}
	b.want(0, `recorded`, "rank", "--resume", "s")
	if diff := cmp.Diff(want, b.wantRanks(ranks)); diff != "" {
		t.Errorf("after a resume:\n%s", diff)
	}
	records, _ := b.records(filepath.Join(b.dir, "s"))
	for _, r := range records {
		if got := time.Duration(*r.Case.DurationNs); got != 3*time.Second && *r.Pair > 0 {
			t.Errorf("round %d of %s lasts %v", *r.Pair, *r.Arm, got)
		}
	}
}

func TestRankLevelsThatAreSecrets(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:interrupt all:tell-pass")
	set := "env.DB_PASS=" + servertest.Password + ",Other" + servertest.Password
	printed := b.want(1, `resume with: matrix rank --resume s --set 'env.DB_PASS=\*\*\*1,\*\*\*2'`,
		b.rank("redis://"+fakeHeadAddr, "--set", set, "--rate", "1000")...)
	b.env = append(b.env, "FAKE_AB=all:tell-pass")
	printed += b.want(2, `stores no secrets`, "rank", "--resume", "s")
	printed += b.want(2, `--set cannot be used with --resume`, "rank", "--resume", "s", "--set", set+",Third1")
	printed += b.want(0, `recorded`, "rank", "--resume", "s", "--set", set)
	for level, want := range map[string]bool{servertest.Password: true, "Other" + servertest.Password: true, "***1": false, "***2": false} {
		if got := b.state("pass-"+level) != ""; got != want {
			t.Errorf("a trial has got %s: %v, want %v", level, got, want)
		}
	}
	wantNoPassword(t, printed, filepath.Join(b.dir, "s"))
}

func TestRankByCapacity(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	b.want(0, `slow at 1000 messages/s: kept`, b.rank(b.server("slow", "slow"), b.server("fast", "fast"), "--limit", "p99 < 5ms", "--budget", "5m")...)
	trials := b.wantRanks("fast=1 slow=2")
	x, err := gate.ReadExperiment(filepath.Join(b.dir, "s"))
	if err != nil {
		t.Fatal(err)
	}
	for i, limit := range []float64{fakeCapacity / 2, fakeCapacity * 2} {
		if found := x.Arms[i].Capacity; found == nil || found.ConfirmedNs == 0 || found.MsgsPerSec == nil || *found.MsgsPerSec > limit || *found.MsgsPerSec < limit/1.2 {
			t.Errorf("%s: %+v, want about %v, confirmed", x.Arms[i].Name, found, limit)
		}
	}
	b.want(0, `recorded`, "rank", "--resume", "s")
	if again := b.wantRanks("fast=1 slow=2"); again["fast"] > trials["fast"] {
		t.Errorf("a finished search has gone on: %v, then %v", trials, again)
	}
}

func TestPlansOfOneCase(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t)
	b.file("w.yaml", "topics: 1\npartitionsPerTopic: 1\nmessageSize: 100\nsubscriptionsPerTopic: 2\nconsumerPerSubscription: 1\n"+
		"producersPerTopic: 1\nproducerRate: 500\ntestDurationMinutes: 1\n")
	const sides = "ab --base-target redis://127.0.0.1:1 --head-target nats://127.0.0.1:2 "
	for _, tt := range []struct {
		args string
		code int
		says string
	}{
		{"rank nats://127.0.0.1:1 kafka redis --payload 1KiB --rate 1000", 0,
			`nats: nats, running at nats://127.0.0.1:1\n.*kafka, started once.*\n.*redis, started for each trial\ncase +payload=1024 .*rate=1000`},
		{"rank felix nats --system-set tls=off", 0, `felix: comes last: .*system-set`},
		{"rank kafka nats --workload w.yaml --scale 0.1", 0, `(?s)producerRate: 500 .*--rate 50.*fanout=2`},
		{"rank redis nats --limit p99<5ms", 0, `ranks by +the highest rate with p99<5ms`},
		{"rank --set broker.subscriber_queue_max_bytes=1MiB,1024KiB", 2, `given twice`},
		{"rank --set acks=auto,per_message", 2, `are the same`},
		{"rank --set client.publish_queue_depth=8,64 --set env.GOGC=50", 0, `publish_queue_depth=8: felix.*\n.*publish_queue_depth=64: felix`},
		{"rank redis nats --payload 3", 2, `^matrix: --payload 3: every message`},
		{"rank redis nats --trials 2", 2, `--trials 2: want \d+ to`},
		{"rank redis nats --budget 1s", 0, `rounds +6 with`},
		{"rank redis nats --batch 64 --load saturate --limit p99<5ms", 2, `queueing delay`},
		{"rank redis nowhere://h", 2, `unknown scheme nowhere://`},
		{"rank redis missing.yml", 2, `missing.yml: no such file`},
		{sides + "--payload 1KiB --rate 1000", 0, `cases      1\n +1  payload=1024 batch=1 fanout=1 load=open rate=1000`},
		{sides + "--workload w.yaml --scale 0.1", 0, `cases      1\n +1  payload=100 .*rate=50`},
		{sides + "--rate 1000 --gate thorough", 0, `cases      1\n`},
		{sides + "--rate 1000 --fanout 3 --grid ci-latency", 0, `cases      1\n.*fanout=3 load=open rate=1000`},
		{sides + "--rate 1000 --only fanout=1", 2, `--only cannot be used with --rate`},
		{"ab --head-set payload=64 --fanout 2", 0, `cases      1\n +1  batch=1 fanout=2 `},
		{"aa --fanout 2 --duration 2s", 0, `cases      1\n +1  payload=256 batch=1 fanout=2 `},
	} {
		b.want(tt.code, tt.says, append(strings.Fields(tt.args), "--dry-run", "--bin", executable(t))...)
	}
}

// The progress of a comparison of two systems must not call both by the name of one.
func TestABNamesBothSystems(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	_, _, stderr := b.ab("ab", "--base-target", "redis://127.0.0.1:1", "--head-target", "nats://"+fakeHeadAddr, "--bin", executable(t),
		"--rate", "1000", "--looks", "8", "--no-explain")
	wantMatch(t, stderr, `^base +redis://.*\nhead +nats://.*\nduration .*\nsession .*\nmatrix: warm-up pair of 1000 msg/s: base p50 \d+ us, head p50 `)
}
