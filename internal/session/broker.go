package session

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// Broker is the brokerd of an arm (a side of a comparison), if one latencydemo measures the brokers of all arms. So a commit
// that changes the measuring code can be judged too.
//
// A latencydemo that starts its own broker sets some of its settings: the policy, the profile, windows, and whatever the
// user set. Here, each arm's brokerd gets the same settings from Broker. All other settings keep the defaults of that
// brokerd, because the defaults are part of what is compared.
type Broker struct {
	Binary  string
	Without []string // settings that are left out because this brokerd does not know them

	cells []brokerCell // by cell (case) of the arm's grid
}

// brokerCell holds what brokerd is told for the trials of one cell.
type brokerCell struct {
	settings map[string]string
	streams  []string
	window   string // receive window of a connection, if not the default; latencydemo cannot see it and must be told
}

// Prepare finds out which settings an arm's broker needs for each cell. It takes them from the arm's plans, which say how
// latencydemo would set a broker of its own. It starts the broker once with each set of settings, so that an unknown
// setting is found before the first trial.
//
// allow lists settings that the broker may run without. If the broker does not know one of them, Prepare adds the setting
// to Without and calls note with a message.
func (s *Session) Prepare(ctx context.Context, a *Arm, allow []string, note func(string)) error {
	b := a.Broker
	b.cells = nil
	tried := map[string]bool{}
	for i := range a.Plans {
		cell := brokerCellOf(&a.Plans[i], &a.Grid.Cells[i])
		for { // each round finds at most one unknown setting, and the next one leaves it out
			settings := string(cell.yaml(b.Without))
			if tried[settings] {
				break
			}
			unknown, err := s.tryBroker(ctx, a, cell, allow)
			if err != nil {
				return err
			}
			if unknown == "" {
				tried[settings] = true
				break
			}
			b.Without = append(b.Without, unknown)
			note(fmt.Sprintf("%s: its brokerd lacks the setting %s and runs without it (--allow-unknown)", a.Name, unknown))
		}
		b.cells = append(b.cells, cell)
	}
	return nil
}

// decidedByTrial lists settings that brokerd gets in another way: from its command line, or as the credentials that --dev
// creates.
var decidedByTrial = []string{"quic_bind", "metrics_bind", "streams", "caches", "tls_cert", "tls_key", "auth_jwks"}

// The tenant, namespace and stream that a trial uses. Further streams are latency-1, latency-2 and so on.
const (
	benchTenant    = "t1"
	benchNamespace = "default"
	benchStream    = "latency"
)

// brokerCellOf returns the settings that latencydemo would give to a broker of its own, according to a plan.
func brokerCellOf(plan *runrecord.Plan, c *workload.Cell) brokerCell {
	set := map[string]string{}
	for _, section := range []map[string]runrecord.Setting{plan.Config.Broker, plan.Config.Transport} {
		for key, s := range section {
			isDefault := s.From == "default"          // then brokerd uses its own default
			repeatsFlag := strings.Contains(key, " ") // "conn_recv_window (broker)" is a flag of the cell, handled below
			if isDefault || repeatsFlag || slices.Contains(decidedByTrial, key) {
				continue
			}
			if text, ok := scalar(s.Value); ok {
				set[key] = text
			}
		}
	}
	out := brokerCell{settings: set, window: set["conn_recv_window"]}
	if n := c.Sizes.SendWindow; n > 0 {
		out.window = "" // latencydemo gets it from the cell's flags already
		set["conn_recv_window"] = strconv.FormatInt(n, 10)
		set["stream_recv_window"] = strconv.FormatInt(max(1, n/4), 10) // as latencydemo divides it
	}
	for i := range c.Case.Streams {
		name := benchTenant + "/" + benchNamespace + "/" + benchStream
		if i > 0 {
			name += "-" + strconv.Itoa(i)
		}
		out.streams = append(out.streams, name)
	}
	return out
}

// scalar returns a setting's value as YAML. ok is false for lists and maps.
func scalar(v any) (text string, ok bool) {
	switch v := v.(type) {
	case string:
		return v, true
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64), true
	case bool:
		return strconv.FormatBool(v), true
	}
	return "", false
}

// yaml returns the broker's settings file without the given settings.
func (c *brokerCell) yaml(without []string) []byte {
	var b bytes.Buffer
	b.WriteString("# The settings that latencydemo gives to a broker that it starts.\n")
	for _, key := range slices.Sorted(maps.Keys(c.settings)) {
		if !slices.Contains(without, key) {
			fmt.Fprintf(&b, "%s: %s\n", key, c.settings[key])
		}
	}
	return b.Bytes()
}

// unknownSetting matches the error of a brokerd that does not know a setting.
var unknownSetting = regexp.MustCompile(`unknown setting "([^"]+)"`)

// tryBroker starts and stops an arm's broker with the settings of a cell. If the broker does not know a setting that allow
// lists, tryBroker returns the name of the setting. Any other unknown setting is an error.
func (s *Session) tryBroker(ctx context.Context, a *Arm, cell brokerCell, allow []string) (unknown string, err error) {
	dir := s.brokerDir(a)
	defer func() { _ = os.RemoveAll(dir) }() // if this fails, the first trial deletes it
	b, err := startBroker(ctx, a.Broker.Binary, dir, cell.yaml(a.Broker.Without), cell.streams, a.Environ())
	if err == nil {
		if wrong := b.stop(s.Stop.Hard.Done()); wrong != "" {
			return "", cli.Usagef("fix the brokerd, or use --bench own", "%s", wrong)
		}
		return "", nil
	}
	var failed *startError
	if !errors.As(err, &failed) {
		return "", err
	}
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	m := unknownSetting.FindSubmatch(failed.printed)
	if m == nil {
		return "", cli.Usagef("choose a commit whose brokerd starts, or use --bench own",
			"brokerd does not start with the settings of latencydemo: %w", failed)
	}
	key := string(m[1])
	if slices.Contains(allow, key) && !slices.Contains(a.Broker.Without, key) {
		return key, nil
	}
	hint := fmt.Sprintf("choose a later commit, run this one without the setting (--allow-unknown %s), or use --bench own", key)
	return "", cli.Usagef(hint, "its brokerd lacks the setting %s, which the latencydemo of head uses", key)
}

// brokerDir returns the directory for the certificate, token and settings of an arm's running broker.
func (s *Session) brokerDir(a *Arm) string {
	dir := filepath.Join(s.Dir, runrecord.RunsDir, "broker-in-flight"+a.Name)
	if abs, err := filepath.Abs(dir); err == nil {
		return abs
	}
	return dir
}

// runTrial starts the broker, runs the trial's process p and stops the broker. If the broker fails, the trial still gets a
// record, so the error is nil, and Ending.BrokerFailure says what happened.
func (b *Broker) runTrial(s *Session, t Trial, p *Process) (*Ending, error) {
	dir := s.brokerDir(t.Arm)
	if err := os.RemoveAll(dir); err != nil {
		return nil, fmt.Errorf("remove the files of an unfinished trial: %w", err)
	}
	began := time.Now()
	cell := &b.cells[t.Cell]
	env := t.Arm.Environ()
	var cpus []int
	if len(t.Arm.BrokerCPUs) > 0 {
		cpus = t.Arm.BrokerCPUs[t.Cell]
	}
	if len(cpus) > 0 { // as latencydemo does for a broker of its own
		env = append([]string{"GOMAXPROCS=" + strconv.Itoa(len(cpus))}, env...) // of two values, the second counts
	}
	running, err := startBroker(s.Stop.Soft, b.Binary, dir, cell.yaml(b.Without), cell.streams, env)
	var failed *startError
	if errors.As(err, &failed) {
		return &Ending{StartedAt: began, Took: time.Since(began), ExitCode: -1, BrokerFailure: failed.Error(),
			NoRecord: errors.New("the trial did not start"), Output: failed.printed}, nil
	}
	if err != nil {
		return nil, err
	}
	if len(cpus) > 0 {
		if err := host.SetAffinityOf(running.cmd.Process.Pid, cpus); err != nil {
			running.stop(s.Stop.Hard.Done())
			return nil, fmt.Errorf("place the broker: %w", err)
		}
	}
	p.Args = append(p.Args, "--broker", running.addr, "--tenant", benchTenant, "--namespace", benchNamespace, "--stream", benchStream,
		"--token", filepath.Join(dir, "token"), "--tls-ca", filepath.Join(dir, "cert.pem"), "--broker-admin", running.admin)
	if cell.window != "" {
		p.Args = append(p.Args, "--send-window", cell.window)
	}
	p.Lost = running.exited
	e, err := p.Run(s.Stop)
	wrong := running.stop(s.Stop.Hard.Done())
	if err != nil {
		return nil, err
	}
	if e.BrokerFailure = wrong; wrong != "" {
		e.Output = slices.Concat(e.Output, []byte("\noutput of the broker:\n"), running.printed.Bytes())
	}
	return e, nil
}

// Measured returns the build to record when a separate latencydemo measured a broker. It is the broker's build with
// latencydemo's digest of the measuring code. If either program was built with -race, with coverage or without
// optimization, the result says so.
func Measured(broker, bench runrecord.Build) runrecord.Build {
	broker.BenchDigest = bench.BenchDigest
	broker.Race = broker.Race || bench.Race
	broker.Coverage = broker.Coverage || bench.Coverage
	broker.Optimized = broker.Optimized && bench.Optimized
	return broker
}
