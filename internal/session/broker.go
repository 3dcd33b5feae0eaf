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

// Broker runs the broker program, brokerd, as a separate process for one arm (side) of a comparison. One build of the
// benchmark program, latencydemo, can then measure the brokers of all arms, so even a commit that changes the measuring code
// can be evaluated.
//
// When latencydemo starts its own broker, it overrides some settings: the policy, the profile, the windows, and whatever the
// user set. Broker passes the same overrides to brokerd. All other settings keep the defaults of the arm's brokerd, because
// the defaults are part of what is compared.
type Broker struct {
	Binary  string   // path of brokerd
	Without []string // settings that are left out because this brokerd does not know them

	cells []brokerCell // one entry per cell (combination of benchmark parameters) of the arm's grid
}

// brokerCell is the brokerd configuration for the trials (benchmark runs) of one cell.
type brokerCell struct {
	settings map[string]string
	streams  []string
	window   string // connection receive window to pass to latencydemo, which cannot see it; "" = no flag needed
}

// Prepare derives the broker settings for each cell from a.Plans, which show how latencydemo would configure its own broker.
// It starts the broker once per distinct configuration, so that an unknown setting is found before the first trial.
//
// An unknown setting is an error unless allowUnknown lists it. Prepare adds a listed setting to Without and reports the
// omission through note.
func (s *Session) Prepare(ctx context.Context, a *Arm, allowUnknown []string, note func(string)) error {
	b := a.Broker
	b.cells = nil
	accepted := map[string]bool{} // settings files with which the broker has started
	for i := range a.Plans {
		cell := brokerCellOf(&a.Plans[i], &a.Grid.Cells[i])
		for { // brokerd reports one unknown setting at a time, so retry until it starts
			settings := string(cell.yaml(b.Without))
			if accepted[settings] {
				break
			}
			unknown, err := s.tryBroker(ctx, a, cell, allowUnknown)
			if err != nil {
				return err
			}
			if unknown == "" {
				accepted[settings] = true
				break
			}
			b.Without = append(b.Without, unknown)
			note(fmt.Sprintf("%s: its brokerd lacks the setting %s and runs without it (--allow-unknown)", a.Name, unknown))
		}
		b.cells = append(b.cells, cell)
	}
	return nil
}

// settingsNotInFile lists the settings that brokerd gets from its command line, or from the credentials that --dev creates.
var settingsNotInFile = []string{"quic_bind", "metrics_bind", "streams", "caches", "tls_cert", "tls_key", "auth_jwks"}

// The tenant, namespace and stream that a trial uses. Further streams are latency-1, latency-2 and so on.
const (
	benchTenant    = "t1"
	benchNamespace = "default"
	benchStream    = "latency"
)

// brokerCellOf returns the configuration that, according to plan, latencydemo would give its own broker.
func brokerCellOf(plan *runrecord.Plan, c *workload.Cell) brokerCell {
	overrides := map[string]string{}
	for _, section := range []map[string]runrecord.Setting{plan.Config.Broker, plan.Config.Transport} {
		for key, s := range section {
			isDefault := s.From == "default"          // leave brokerd its own default
			repeatsFlag := strings.Contains(key, " ") // such as "conn_recv_window (broker)", which is handled below
			if isDefault || repeatsFlag || slices.Contains(settingsNotInFile, key) {
				continue
			}
			if text, ok := yamlScalar(s.Value); ok {
				overrides[key] = text
			}
		}
	}
	out := brokerCell{settings: overrides, window: overrides["conn_recv_window"]}
	if sendWindow := c.Sizes.SendWindow; sendWindow > 0 {
		out.window = "" // the cell's flags already tell latencydemo the window
		overrides["conn_recv_window"] = strconv.FormatInt(sendWindow, 10)
		overrides["stream_recv_window"] = strconv.FormatInt(max(1, sendWindow/4), 10) // the ratio that latencydemo uses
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

// yamlScalar formats the value of a setting as YAML. It returns false for lists and maps.
func yamlScalar(v any) (text string, ok bool) {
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

// yaml returns the content of the broker's settings file, leaving out the settings named in omit.
func (c *brokerCell) yaml(omit []string) []byte {
	var b bytes.Buffer
	b.WriteString("# The settings that latencydemo gives to a broker that it starts.\n")
	for _, key := range slices.Sorted(maps.Keys(c.settings)) {
		if !slices.Contains(omit, key) {
			fmt.Fprintf(&b, "%s: %s\n", key, c.settings[key])
		}
	}
	return b.Bytes()
}

// unknownSetting matches the error of a brokerd that does not know a setting.
var unknownSetting = regexp.MustCompile(`unknown setting "([^"]+)"`)

// tryBroker starts and stops an arm's broker to check that the broker accepts the settings of a cell. If the broker rejects
// a setting that allowUnknown lists, tryBroker returns the name of the setting. Any other unknown setting is an error.
func (s *Session) tryBroker(ctx context.Context, a *Arm, cell brokerCell, allowUnknown []string) (unknown string, err error) {
	dir := s.brokerDir(a)
	defer func() { _ = os.RemoveAll(dir) }() // if this fails, the first trial removes the directory
	b, err := startBroker(ctx, a.Broker.Binary, dir, cell.yaml(a.Broker.Without), cell.streams, a.Environ())
	if err == nil {
		if failure := b.stop(s.Stop.Hard.Done()); failure != "" {
			return "", cli.Usagef("fix the brokerd, or use --bench own", "%s", failure)
		}
		return "", nil
	}
	var startErr *startError
	if !errors.As(err, &startErr) {
		return "", err
	}
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	m := unknownSetting.FindSubmatch(startErr.printed)
	if m == nil {
		return "", cli.Usagef("choose a commit whose brokerd starts, or use --bench own",
			"brokerd does not start with the settings of latencydemo: %w", startErr)
	}
	key := string(m[1])
	if slices.Contains(allowUnknown, key) && !slices.Contains(a.Broker.Without, key) {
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

// runTrial starts the broker, runs the latencydemo process p against it, and stops the broker. A broker failure is reported
// in Ending.BrokerFailure and not as an error, so that the trial still gets a record.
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
	if len(cpus) > 0 { // match GOMAXPROCS to the CPUs, as latencydemo does for its own broker
		env = append([]string{"GOMAXPROCS=" + strconv.Itoa(len(cpus))}, env...) // prepended, so that a value in env wins
	}
	running, err := startBroker(s.Stop.Soft, b.Binary, dir, cell.yaml(b.Without), cell.streams, env)
	var startErr *startError
	if errors.As(err, &startErr) {
		return &Ending{StartedAt: began, Took: time.Since(began), ExitCode: -1, BrokerFailure: startErr.Error(),
			NoRecord: errors.New("the trial did not start"), Output: startErr.printed}, nil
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
	p.Args = append(p.Args, "--broker", running.addr,
		"--tenant", benchTenant, "--namespace", benchNamespace, "--stream", benchStream,
		"--token", filepath.Join(dir, "token"), "--tls-ca", filepath.Join(dir, "cert.pem"), "--broker-admin", running.admin)
	if cell.window != "" {
		p.Args = append(p.Args, "--send-window", cell.window)
	}
	p.Lost = running.exited
	e, err := p.Run(s.Stop)
	failure := running.stop(s.Stop.Hard.Done())
	if err != nil {
		return nil, err
	}
	e.BrokerFailure = failure
	if failure != "" {
		e.Output = slices.Concat(e.Output, []byte("\noutput of the broker:\n"), running.printed.Bytes())
	}
	return e, nil
}

// Measured returns the build to record when a separate latencydemo (bench) measured a broker. The result is the broker's
// build with latencydemo's digest of the measuring code. It is marked as built with -race, with coverage or without
// optimisation if either program was.
func Measured(broker, bench runrecord.Build) runrecord.Build {
	broker.BenchDigest = bench.BenchDigest
	broker.Race = broker.Race || bench.Race
	broker.Coverage = broker.Coverage || bench.Coverage
	broker.Optimized = broker.Optimized && bench.Optimized
	return broker
}
