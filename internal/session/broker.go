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
	"felix/internal/machine/sched"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// brokerCase is the configuration of a separate broker process (brokerd) for one case. It mirrors what
// latencydemo would set on a broker of its own.
type brokerCase struct {
	settings map[string]string // overrides for the settings file, as YAML scalars
	streams  []string          // streams to create, as tenant/namespace/name
	window   string            // connection receive window, which latencydemo must be told; "" = no flag needed
}

// settingsNotInFile lists the settings that brokerd gets from its command line, or from the
// credentials that --dev creates.
var settingsNotInFile = []string{"quic_bind", "metrics_bind", "streams", "caches", "tls_cert", "tls_key", "auth_jwks"}

// The tenant, namespace and stream that a trial uses. Further streams are latency-1, latency-2 and
// so on.
const (
	benchTenant    = "t1"
	benchNamespace = "default"
	benchStream    = "latency"
)

// brokerCaseOf returns the configuration that, according to plan, latencydemo would give its own
// broker.
func brokerCaseOf(plan *runrecord.Plan, c *workload.PlannedCase) brokerCase {
	oneCase := brokerCase{settings: overridesIn(plan)}
	if sendWindow := c.Sizes.SendWindow; sendWindow > 0 {
		// The case's flags already tell latencydemo the window, so oneCase.window stays empty.
		const connToStreamRatio = 4 // as in latencydemo
		streamWindow := max(1, sendWindow/connToStreamRatio)
		oneCase.settings["conn_recv_window"] = strconv.FormatInt(sendWindow, 10)
		oneCase.settings["stream_recv_window"] = strconv.FormatInt(streamWindow, 10)
	} else {
		oneCase.window = oneCase.settings["conn_recv_window"]
	}
	for i := range c.Case.Streams {
		name := benchTenant + "/" + benchNamespace + "/" + benchStream
		if i > 0 {
			name += "-" + strconv.Itoa(i)
		}
		oneCase.streams = append(oneCase.streams, name)
	}
	for i := range c.Case.ReplyStreams() {
		oneCase.streams = append(oneCase.streams, oneCase.streams[0]+"-reply-"+strconv.Itoa(i))
	}
	if c.Case.HasCrowd() {
		oneCase.streams = append(oneCase.streams, oneCase.streams[0]+"-idle", oneCase.streams[0]+"-churn")
	}
	return oneCase
}

// overridesIn returns the broker and transport settings of plan that belong in the settings file.
func overridesIn(plan *runrecord.Plan) map[string]string {
	overrides := map[string]string{}
	for _, section := range []map[string]runrecord.Setting{plan.Config.Broker, plan.Config.Transport} {
		for key, s := range section {
			isDefault := s.From == "default" // leave brokerd its own default
			// A key such as "conn_recv_window (broker)" repeats a flag, which brokerCaseOf handles.
			repeatsFlag := strings.Contains(key, " ")
			if isDefault || repeatsFlag || slices.Contains(settingsNotInFile, key) {
				continue
			}
			if text, ok := yamlScalar(s.Value); ok {
				overrides[key] = text
			}
		}
	}
	return overrides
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
func (c *brokerCase) yaml(omit []string) []byte {
	var b bytes.Buffer
	b.WriteString("# The settings that latencydemo gives to a broker that it starts.\n")
	for _, key := range slices.Sorted(maps.Keys(c.settings)) {
		if !slices.Contains(omit, key) {
			fmt.Fprintf(&b, "%s: %s\n", key, c.settings[key])
		}
	}
	return b.Bytes()
}

// Broker runs the broker program, brokerd, as a separate process for one arm. One build of latencydemo can then
// measure the brokers of all arms, so even a commit that changes the measuring code can be evaluated.
//
// When latencydemo starts its own broker, it overrides some settings: the policy, the profile, the
// windows, and whatever the user set. Broker passes the same overrides to brokerd. All other
// settings keep the defaults of the arm's brokerd, because the defaults are part of what is compared.
//
// Call Session.PrepareBroker before the first trial. Each trial gets a fresh process.
type Broker struct {
	Binary  string   // path of brokerd
	Without []string // settings that are left out because this brokerd does not know them

	cases []brokerCase // one per combination of benchmark parameters; set by PrepareBroker
}

// PrepareBroker derives the broker settings for each case from a.Plans, which show how latencydemo would
// configure its own broker. It starts the broker once per distinct configuration, so that an
// unknown setting is found before the first trial.
//
// An unknown setting is an error unless allowUnknown lists it. PrepareBroker adds a listed setting to
// Without and reports the omission through note.
func (s *Session) PrepareBroker(ctx context.Context, a *Arm, allowUnknown []string, note func(string)) error {
	b := a.Broker
	b.cases = nil
	accepted := map[string]bool{} // settings files with which the broker has started
	for i := range a.Plans {
		c := brokerCaseOf(&a.Plans[i], &a.Grid.Cells[i])
		if err := s.omitUnknownSettings(ctx, a, c, accepted, allowUnknown, note); err != nil {
			return err
		}
		b.cases = append(b.cases, c)
	}
	return nil
}

// omitUnknownSettings extends a.Broker.Without until the broker starts with the case's settings
// file, and adds that file to accepted. It takes a loop, because brokerd reports only one unknown
// setting at a time.
func (s *Session) omitUnknownSettings(
	ctx context.Context, a *Arm, c brokerCase, accepted map[string]bool, allowUnknown []string, note func(string),
) error {
	for {
		settings := string(c.yaml(a.Broker.Without))
		if accepted[settings] {
			return nil
		}
		unknown, err := s.tryBroker(ctx, a, c, allowUnknown)
		if err != nil {
			return err
		}
		if unknown == "" {
			accepted[settings] = true
			return nil
		}
		a.Broker.Without = append(a.Broker.Without, unknown)
		note(fmt.Sprintf("%s: its brokerd lacks the setting %s and runs without it (--allow-unknown)",
			a.Name, unknown))
	}
}

// tryBroker starts and stops an arm's broker to check that the broker accepts the settings of a
// case. If the broker rejects a setting that allowUnknown lists, tryBroker returns the name of the
// setting. Any other unknown setting is an error.
func (s *Session) tryBroker(
	ctx context.Context, a *Arm, c brokerCase, allowUnknown []string,
) (unknown string, err error) {
	dir := s.brokerDir(a)
	defer func() { _ = os.RemoveAll(dir) }() // if this fails, the first trial removes the directory
	b, err := startBroker(ctx, a.Broker.Binary, dir, c.yaml(a.Broker.Without), c.streams, a.Environ())
	if err == nil {
		if failure := b.stop(s.Stop.Hard.Done()); failure.Found() {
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
	return a.Broker.settingToOmit(startErr, allowUnknown)
}

// unknownSetting matches the error of a brokerd that does not know a setting.
var unknownSetting = regexp.MustCompile(`unknown setting "([^"]+)"`)

// settingToOmit returns the unknown setting that kept the broker from starting. It returns an error
// if there was another cause, or if the setting may not be left out.
func (b *Broker) settingToOmit(startErr *startError, allowUnknown []string) (string, error) {
	m := unknownSetting.FindSubmatch(startErr.printed)
	if m == nil {
		return "", cli.Usagef("choose a commit whose brokerd starts, or use --bench own",
			"brokerd does not start with the settings of latencydemo: %w", startErr)
	}
	key := string(m[1])
	if slices.Contains(allowUnknown, key) && !slices.Contains(b.Without, key) {
		return key, nil
	}
	hint := fmt.Sprintf("choose a later commit, run this one without the setting (--allow-unknown %s), or use --bench own",
		key)
	return "", cli.Usagef(hint, "its brokerd lacks the setting %s, which the latencydemo of head uses", key)
}

// brokerDir returns the directory for the certificate, token and settings of an arm's running broker.
func (s *Session) brokerDir(a *Arm) string {
	dir := filepath.Join(s.Stored.Dir, store.RunsDir, "broker-in-flight"+a.Name)
	abs, err := filepath.Abs(dir)
	if err != nil {
		return dir // the relative path works too: the child processes inherit the working directory
	}
	return abs
}

// Measured returns the build to record when a separate latencydemo (bench) measured a broker. The
// result is the broker's build with latencydemo's digest of the measuring code. It is marked as
// built with -race, with coverage or without optimisation if either program was.
func Measured(broker, bench runrecord.Build) runrecord.Build {
	broker.BenchDigest = bench.BenchDigest
	broker.Race = broker.Race || bench.Race
	broker.Coverage = broker.Coverage || bench.Coverage
	broker.Optimized = broker.Optimized && bench.Optimized
	return broker
}

// runTrial performs one trial against a separate broker: it starts the broker, runs the latencydemo process p,
// and stops the broker. It adds the broker's address to p.Args.
//
// A broker failure is reported in Ending.BrokerFailure and not as an error, so that the trial still
// gets a record.
func (b *Broker) runTrial(s *Session, t Trial, p *Process) (*Ending, error) {
	dir := s.brokerDir(t.Arm)
	if err := os.RemoveAll(dir); err != nil {
		return nil, fmt.Errorf("remove the files of an unfinished trial: %w", err)
	}
	began := time.Now()
	running, err := b.startForTrial(s.Stop, t, dir)
	var startErr *startError
	if errors.As(err, &startErr) {
		return neverStarted(began, startErr), nil
	}
	if err != nil {
		return nil, err
	}

	_ = running.extendToken(s.Stop.Soft, p.Timeout) // an old brokerd cannot, and latencydemo then warns if the token is too brief
	p.Args = append(p.Args, connectionFlags(running, b.cases[t.Case].window)...)
	p.Lost = running.process.Exited
	e, err := p.Run(s.Stop)
	failure := running.stop(s.Stop.Hard.Done())
	if err != nil {
		return nil, err
	}
	e.BrokerFailure = failure
	if failure.Found() {
		e.Output = slices.Concat(e.Output, []byte("\noutput of the broker:\n"), running.printed.Bytes())
	}
	return e, nil
}

// startForTrial starts a broker with the trial's settings, and pins it to its CPUs if it has any.
func (b *Broker) startForTrial(stop cli.Stops, t Trial, dir string) (*brokerd, error) {
	var cpus []int
	if len(t.Arm.BrokerCPUs) > 0 {
		cpus = t.Arm.BrokerCPUs[t.Case]
	}
	pinned := len(cpus) > 0
	env := t.Arm.environOf(t.GridCase())
	if pinned {
		// Match GOMAXPROCS to the CPUs, as latencydemo does for its own broker. The variable goes
		// first, so that a value in env wins.
		env = append([]string{"GOMAXPROCS=" + strconv.Itoa(len(cpus))}, env...)
	}
	c := &b.cases[t.Case]
	running, err := startBroker(stop.Soft, b.Binary, dir, c.yaml(b.Without), c.streams, env)
	if err != nil {
		return nil, err
	}
	if pinned {
		if err := sched.SetAffinityOf(running.cmd.Process.Pid, cpus); err != nil {
			running.stop(stop.Hard.Done())
			return nil, fmt.Errorf("place the broker: %w", err)
		}
	}
	return running, nil
}

// neverStarted returns the Ending of a trial whose broker did not begin to listen.
func neverStarted(began time.Time, cause *startError) *Ending {
	return &Ending{
		StartedAt:     began,
		Took:          time.Since(began),
		ExitCode:      -1,
		BrokerFailure: cause.finding(),
		NoRecord:      errors.New("the trial did not start"),
		Printed:       Printed{Output: cause.printed},
	}
}

// connectionFlags returns the flags that make latencydemo measure the running broker. window is the
// broker's connection receive window, which latencydemo cannot see; "" omits it.
func connectionFlags(running *brokerd, window string) []string {
	flags := []string{
		"--broker", running.addr,
		"--tenant", benchTenant,
		"--namespace", benchNamespace,
		"--stream", benchStream,
		"--token", running.tokenFile(),
		"--tls-ca", filepath.Join(running.dir, "cert.pem"),
		"--broker-admin", running.admin,
	}
	if window != "" {
		flags = append(flags, "--send-window", window)
	}
	return flags
}
