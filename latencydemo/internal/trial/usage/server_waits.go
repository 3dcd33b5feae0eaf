package usage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync"
	"time"

	"felix/internal/machine/cputime"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// waitsLength is how much of the measurement a wait profile covers. It times each wait, so a second gives thousands.
const waitsLength = partSeconds * time.Second

// switchEvents makes perf record the time of each context switch, and a call stack for some. Their period is a prime, so as
// not to keep step with the few switches that a server makes for each message.
var switchEvents = []string{"--event", "context-switches:k", "--count", "17", "--switch-events"}

// WaitProfiler takes the wait profile of a server that is a program of its own: from the execution trace at its pprof endpoint if
// it has one, and otherwise with perf. A failure does not stop the trial.
//
// A nil WaitProfiler takes none. The methods must not be called concurrently.
type WaitProfiler struct {
	dir      string
	endpoint *endpoint // nil if perf is used
	perf     *perf

	marked    bool
	recording sync.WaitGroup // guards perf and the following, from Mark on
	trace     []byte
	err       error
}

// NewWaitProfiler prepares a profile that goes into dir. The caller must call Finish.
func NewWaitProfiler(ctx context.Context, server role.Profiled, dir string) *WaitProfiler {
	p := &WaitProfiler{dir: dir}
	switch {
	case server.PprofURL != "":
		p.endpoint = &endpoint{ctx: ctx, address: server.PprofURL, trust: server.Trust}
	case len(server.PIDs) > 0:
		p.perf, p.err = startPerf(ctx, server, filepath.Join(dir, "waits"), switchEvents)
	default:
		p.err = errors.New(server.WhyNot)
	}
	return p
}

// Mark starts the recording when the warm-up is over.
func (p *WaitProfiler) Mark() {
	if p == nil || p.err != nil {
		return
	}
	p.marked = true
	if p.endpoint != nil {
		p.recording.Go(func() { p.trace, p.err = p.endpoint.fetchTrace() })
	} else if p.err = p.perf.begin(); p.err == nil {
		p.recording.Go(func() {
			time.Sleep(waitsLength)
			p.perf.end()
		})
	}
}

// End waits for the end of the recording. The server must still run.
func (p *WaitProfiler) End() {
	if p == nil {
		return
	}
	if p.recording.Wait(); p.perf != nil {
		p.perf.end()
	}
}

// Finish writes the profile. It returns a warning that says why there is none, or "".
func (p *WaitProfiler) Finish() (warning string) {
	if p == nil {
		return ""
	}
	if p.End(); p.err == nil && p.marked {
		p.err = p.write()
	}
	if p.err == nil {
		return ""
	}
	return "the functions in which the server waits are unknown: " + secret.Hide(p.err.Error())
}

func (p *WaitProfiler) write() error {
	if p.endpoint != nil {
		return writeWaitsOfTrace(p.dir, p.trace)
	}
	printed, err := p.perf.script(cputime.PerfSwitchFlags)
	if err != nil {
		return err
	}
	profile, err := cputime.WaitsOfPerf(printed, time.Duration(p.perf.sampled.Ns()), p.perf.codeRoot)
	if err != nil {
		return err
	}
	return writeWaits(p.dir, profile)
}

// fetchTrace returns an execution trace from the handler next to that of the CPU profile.
func (e *endpoint) fetchTrace() ([]byte, error) {
	u, err := profileURL(e.address)
	if err != nil {
		return nil, err
	}
	u.Path = path.Join(path.Dir(u.Path), "trace")
	trace, err := e.fetch(u)
	if err != nil {
		return nil, fmt.Errorf("the pprof endpoint at %s%s: %w", u.Host, u.Path, err)
	}
	return trace, nil
}

// profileWaitTrace names the file of the execution trace that a Felix broker takes for its wait profile.
const profileWaitTrace runplan.Profile = "wait-trace"

// ConvertBrokerWaits replaces the trace that a Felix broker has left in dir by its wait profile. It does nothing if there is none.
func ConvertBrokerWaits(dir string) error {
	name := filepath.Join(dir, profileWaitTrace.FileName(runplan.ProcessBroker))
	trace, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err = errors.Join(err, os.Remove(name)); err != nil {
		return err
	}
	return writeWaitsOfTrace(dir, trace)
}

func writeWaitsOfTrace(dir string, trace []byte) error {
	profile, err := cputime.WaitsOfTrace(bytes.NewReader(trace))
	if err != nil {
		return fmt.Errorf("its execution trace: %w", err)
	}
	return writeWaits(dir, profile)
}

func writeWaits(dir string, profile []byte) error {
	return os.WriteFile(filepath.Join(dir, runplan.ProcessBroker+cputime.WaitSuffix), profile, 0o600)
}
