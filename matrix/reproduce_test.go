//go:build unix

package main

import (
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/judge/claim"
	"felix/internal/judge/gate"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
)

// claimed returns the claim of a session that compares head with base.
func (b *bench) claimed(dir string) *claim.Claim {
	b.t.Helper()
	records, _ := b.records(dir)
	x, err := gate.ReadExperiment(dir)
	if err != nil {
		b.t.Fatal(err)
	}
	c, err := claim.New(records, x, claim.Choice{Words: []string{"payload=256"}})
	if err != nil {
		b.t.Fatal(err)
	}
	return c
}

func TestReproduce(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	dir := filepath.Join(b.dir, "s")
	code, stdout, stderr := b.ab("ab", "--gate", b.gateFile(oneCell), "--bin", executable(t), "--head-set", "broker.log_capacity=8", "--session-dir", dir)
	if code != 0 {
		t.Fatalf("exit code %d:\n%s%s", code, stdout, stderr)
	}
	same := func(*claim.Claim) {}
	twoBuilds := func(c *claim.Claim) {
		one, other := "1", "2"
		c.Head.Build.BinarySHA256, c.Base.Build.BinarySHA256 = &one, &other
	}
	for _, tt := range []struct {
		name   string
		fake   string
		change func(*claim.Claim)
		args   string
		code   int
		want   string
	}{
		{"the same machine", "none", same, "", 0, "at level 0.05, it lies between 0.9"},
		{"a planted slowdown", "none", same, "--canary 20%", 1, "NOT REPRODUCED: the ratio here is "},
		{"settings are unknown here", "all:refuse", same, "", 3, "unknown key; another"},
		{"too few processors", "none", func(c *claim.Claim) { c.Host.Facts = []byte(`{"cores":9999}`) }, "", 3, "with 9999 processors"},
		{"two builds, without commits", "none", twoBuilds, "", 3, "one of its two builds is no commit"},
		{"two builds, and another one", "none", twoBuilds, "--build main", 2, "compares two builds"},
		{"a plan", "none", same, "--dry-run", 0, "pairs      6 to 60"},
		{"no such flag", "none", same, "--canery 20%", 2, "did you mean --canary?"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "FAKE_AB="+tt.fake)
			c := b.claimed(dir)
			tt.change(c)
			file := filepath.Join(b.dir, "claim.json")
			if err := c.Write(file); err != nil {
				t.Fatal(err)
			}
			args := append([]string{"reproduce", file, "--cooldown", "0"}, strings.Fields(tt.args)...)
			if tt.code != 2 {
				args = append(args, "--build", executable(t))
			}
			if strings.HasPrefix(tt.name, "two builds, without") {
				args = args[:len(args)-2]
			}
			code, stdout, stderr := b.call(args...)
			if code != tt.code || !strings.Contains(unwrapped(stdout)+stderr, tt.want) {
				t.Errorf("exit code %d, want %d and %q:\n%s%s", code, tt.code, tt.want, stdout, stderr)
			}
		})
	}
}

// If no trial is valid, reproduce must soon give up, and say why.
func TestReproduceGivesUp(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	session := filepath.Join(b.dir, "s")
	if code, stdout, stderr := b.ab("ab", "--gate", b.gateFile(oneCell), "--bin", executable(t), "--head-set", "broker.log_capacity=8", "--session-dir", session); code != 0 {
		t.Fatalf("exit code %d:\n%s%s", code, stdout, stderr)
	}
	claimed := b.claimed(session)
	failing := newBench(t, "FAKE_AB=all:lose")
	file, again := filepath.Join(failing.dir, "claim.json"), filepath.Join(failing.dir, "again")
	if err := claimed.Write(file); err != nil {
		t.Fatal(err)
	}
	code, stdout, stderr := failing.call("reproduce", file, "--cooldown", "0", "--build", executable(t), "--session-dir", again)
	if code != 3 || !strings.Contains(unwrapped(stdout), "no valid trial: subscriber 0.0: 7") {
		t.Errorf("exit code %d, want 3 and the reason:\n%s%s", code, stdout, stderr)
	}
	const want = 4 * 2 // the discarded pair and three others
	if records, _ := failing.records(again); len(records) != want {
		t.Errorf("%d trials, want %d", len(records), want)
	}
}

// An absolute figure is never judged, and a file that is no claim is refused.
func TestReproduceRefuses(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	p50 := int64(1)
	r := &runrecord.Record{RunID: "a", Valid: true}
	r.Latency.EndToEnd = &runrecord.Distribution{P50Ns: &p50}
	c, err := claim.New([]*runrecord.Record{r}, nil, claim.Choice{Metric: runrecord.P50})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(b.dir, "claim.json")
	if err := c.Write(file); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		file string
		code int
		want string
	}{
		{file, 3, "CANNOT BE JUDGED HERE: it is an absolute figure"},
		{b.gateFile(""), 2, "analysis claim writes such a file"},
		{"nowhere.json", 2, "no such file"},
	} {
		if code, stdout, stderr := b.call("reproduce", tt.file); code != tt.code || !strings.Contains(unwrapped(stdout)+stderr, tt.want) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", tt.file, code, tt.code, tt.want, stdout, stderr)
		}
	}
}
