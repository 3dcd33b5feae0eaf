package soak_test

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/felix/wire"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/racetest"
)

var (
	neighbourFor  = flag.Duration("neighbour", time.Second, "how long each attack of TestNeighbour lasts")
	neighbourRuns = flag.Int("runs", 1, "how often TestNeighbour goes through its attacks")
	neighbourOnly = flag.String("attack", "^replies$", "regular expression: the attacks of TestNeighbour")
)

// minCompared is the shortest run whose latencies are compared with others.
const minCompared = 10 * time.Second

var guest = wire.Scope{Tenant: "a", Namespace: "default", Stream: "latency"}

// TestNeighbour measures one tenant, the guest, while another one attacks the broker. The guest's run must be valid and
// complete, and the broker must stay within its memory limit.
//
// In runs of 10 s or more, the test also reports the guest's latencies without a neighbour and beside busyLoops. Among the
// ordinary tests, one attack runs for a second.
func TestNeighbour(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	t.Parallel()
	only, err := regexp.Compile(*neighbourOnly)
	if err != nil {
		t.Fatalf("-attack: %v", err)
	}
	s := newSite(t, append(hostileStreams, guest)...)
	out := t.Output()
	fmt.Fprintf(out, "%-16s %-9s %10s %10s %10s   %s\n", "neighbour", "run", "p99", "memory", "limit", "what it did")
	latencies := map[string][]time.Duration{}
	var failed []string
	measure := func(x attack) {
		r := s.beside(t, x, *neighbourFor)
		p99 := "-"
		if r.p99 > 0 {
			latencies[x.name] = append(latencies[x.name], r.p99)
			p99 = r.p99.Round(10 * time.Microsecond).String()
		}
		verdict := "held"
		if len(r.broken) > 0 {
			verdict = "BROKEN"
			failed = append(failed, x.name+": "+strings.Join(r.broken, "; "))
		}
		fmt.Fprintf(out, "%-16s %-9s %10s %6d MiB %6d MiB   %s\n", cmp.Or(x.name, "nobody"), verdict, p99, r.memory>>20, r.limit>>20, r.said)
	}
	for range *neighbourRuns {
		for _, x := range attacks {
			if !only.MatchString(x.name) {
				continue
			}
			if *neighbourFor >= minCompared { // in turn, so that a machine that gets slower affects all alike
				measure(attack{})
				measure(busyLoops)
			}
			measure(x)
		}
	}
	if len(latencies) > 0 {
		fmt.Fprintf(out, "\n%-16s %10s %10s %10s %4s\n", "p99 beside", "median", "least", "most", "n")
	}
	for _, x := range append([]attack{{}, busyLoops}, attacks...) {
		if l := latencies[x.name]; len(l) > 0 {
			slices.Sort(l)
			fmt.Fprintf(out, "%-16s %10v %10v %10v %4d\n", cmp.Or(x.name, "nobody"), l[len(l)/2].Round(10*time.Microsecond), l[0].Round(10*time.Microsecond), l[len(l)-1].Round(10*time.Microsecond), len(l))
		}
	}
	for _, f := range failed {
		t.Error(f)
	}
}

// beside holds the results of measuring the guest beside a neighbour.
type beside struct {
	broken []string // what went wrong
	p99    time.Duration
	// The highest memory use of the broker and its highest limit, in bytes.
	memory, limit int64
	said          string // the last line that the neighbour printed
}

// beside measures the guest on a new broker while x attacks that broker. If x has no name, there is no attack.
func (s *site) beside(t *testing.T, x attack, d time.Duration) (r beside) {
	t.Helper()
	racetest.Command(t, "latencydemo") // before the deadline and the attack begin: the build may take long
	b := s.start(t, "127.0.0.1:0")
	ctx, cancel := context.WithTimeout(t.Context(), d+4*patience)
	defer cancel()
	end := func() string { return "" }
	if x.name != "" {
		end = s.attack(ctx, t, x, b.addr, d+patience)
	}

	watching, stop := context.WithCancel(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		for tick := time.Tick(time.Second / 4); watching.Err() == nil; {
			doc, err := b.stats(watching, "")
			if err == nil {
				r.limit, r.memory = max(r.limit, doc.MemorySum), max(r.memory, int64(doc.Process.HeapBytes))
			}
			select {
			case <-tick:
			case <-watching.Done():
			}
		}
	}()
	broken, record := s.measure(ctx, t, b, d)
	r.broken = broken
	stop()
	<-watched
	if doc, err := b.stats(ctx, ""); err != nil {
		r.broken = append(r.broken, fmt.Sprintf("the broker's page: %v", err))
	} else if doc.Process.MaxRSSBytes != nil {
		r.memory = max(r.memory, *doc.Process.MaxRSSBytes)
	}
	r.said = end()
	if r.memory > r.limit {
		r.broken = append(r.broken, fmt.Sprintf("the broker took %d MiB of memory, its limit was %d MiB", r.memory>>20, r.limit>>20))
	}
	if record != nil && record.Latency.EndToEnd != nil && record.Latency.EndToEnd.P99Ns != nil {
		r.p99 = time.Duration(*record.Latency.EndToEnd.P99Ns)
	}
	_ = b.cmd.Process.Kill() // kill it without a drain: the attacker may have left a lot of data
	<-b.ended
	return r
}

// measure runs latencydemo for the guest. It returns what went wrong, and the record. The record is nil if the run left
// none.
func (s *site) measure(ctx context.Context, t *testing.T, b *brokerd, d time.Duration) (broken []string, record *runrecord.Record) {
	t.Helper()
	cmd := exec.CommandContext(ctx, racetest.Command(t, "latencydemo"), "--topology", "external", "--broker", b.addr, "--broker-admin", b.admin,
		"--tenant", guest.Tenant, "--token", s.file(guest.Tenant+".token"), "--tls-ca", s.file("cert.pem"),
		"--rate", "200", "--duration", d.String(), "--json", "-")
	if d < minCompared {
		cmd.Args = append(cmd.Args, "--idle-timeout", patience.String())
	}
	// Set no FELIX_* variables.
	cmd.Env = append(os.Environ(), "TMPDIR="+s.dir, racetest.OwnLock(s.dir))
	var said bytes.Buffer
	cmd.Stderr = &said
	line, err := cmd.Output()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	record = new(runrecord.Record)
	if json.Unmarshal(line, record) != nil {
		return []string{"no run: " + strings.Join(strings.Fields(said.String()), " ")}, nil
	}
	if !record.Valid && (d >= minCompared || len(calm.Reasons(record)) > 0) { // only a long run judges speed on a busy machine too
		broken = append(broken, "the run is invalid: "+strings.Join(record.Reasons, ", "))
	}
	if c := record.Counts; c.Delivered != c.Expected || c.Delivered == 0 {
		broken = append(broken, fmt.Sprintf("%d of %d messages arrived", c.Delivered, c.Expected))
	}
	return broken, record
}

// attack starts an attacker's process and returns when the attack has begun. end stops the process and returns the last
// line that it printed.
func (s *site) attack(ctx context.Context, t *testing.T, x attack, addr string, d time.Duration) (end func() string) {
	t.Helper()
	order, err := json.Marshal(attackOrder{Name: x.name, Addr: addr, Cert: s.cert, Token: s.tokens[hostile.Tenant], Duration: d})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, os.Args[0])
	cmd.Env = append(os.Environ(), asAttacker+"=1")
	cmd.Stdin = bytes.NewReader(order)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = patience
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(stdout)
	if !lines.Scan() || lines.Text() != "begun" {
		t.Fatalf("the attacker did not begin: %q", lines.Text())
	}
	return func() string {
		cancel()
		var said string
		for lines.Scan() {
			said = lines.Text()
		}
		_ = cmd.Wait()
		return said
	}
}
