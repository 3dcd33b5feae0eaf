package usage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"felix/internal/machine/cputime"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// ServerProfiler takes the CPU profile of a server that is a program of its own: from its pprof endpoint if it has one, and
// otherwise with perf. A failure does not stop the trial.
//
// A nil ServerProfiler takes none. The methods must not be called concurrently.
type ServerProfiler struct {
	dir      string
	sampler  sampler // nil if there is none
	err      error   // the first failure
	marked   bool
	timeline cputime.Timeline // set by Finish
}

// sampler is a way to get a profile.
type sampler interface {
	begin() error
	samples() (n int64, growing bool) // at least so many are taken since begin
	end()                             // stops sampling, and returns when the server may be stopped; works at any time and more than once
	profile() (*cputime.ServerProfile, cputime.Timeline, error)
}

// NewServerProfiler prepares a profile that goes into dir. planned is the length of the measurement, or 0 if unknown. The
// caller must call Finish.
func NewServerProfiler(ctx context.Context, server role.Profiled, dir string, planned time.Duration) *ServerProfiler {
	p := &ServerProfiler{dir: dir}
	switch {
	case server.PprofURL != "":
		p.sampler = &endpoint{ctx: ctx, address: server.PprofURL, trust: server.Trust, ended: make(chan struct{})}
	case len(server.PIDs) > 0:
		if perf, err := startPerf(ctx, server, filepath.Join(dir, "cpu"), cpuEvents(planned)); err != nil {
			p.err = err
		} else {
			p.sampler, perf.frequency = perf, perfFrequency(planned)
		}
	default:
		p.err = errors.New(server.WhyNot)
	}
	return p
}

// Mark starts the profile when the warm-up is over.
func (p *ServerProfiler) Mark() {
	if p != nil && p.sampler != nil {
		p.marked, p.err = true, p.sampler.begin()
	}
}

// Samples returns how many samples the profile has at least, and false if it gets no more.
func (p *ServerProfiler) Samples() (n int64, growing bool) {
	if p == nil || !p.marked || p.err != nil {
		return 0, false
	}
	return p.sampler.samples()
}

// End ends the profile. The server must still run.
func (p *ServerProfiler) End() {
	if p != nil && p.sampler != nil {
		p.sampler.end()
	}
}

// Finish writes the profile. It returns a warning that says what is missing to name the server's functions, or "".
func (p *ServerProfiler) Finish() (warning string) {
	if p == nil {
		return ""
	}
	p.End()
	if p.err == nil && p.marked {
		p.err = p.write()
	}
	if p.err == nil {
		return ""
	}
	return cputime.ServerWarning + secret.Hide(p.err.Error())
}

// Timeline tells when the server's functions ran. It is nil before Finish, and if that is unknown.
func (p *ServerProfiler) Timeline() cputime.Timeline {
	if p == nil {
		return nil
	}
	return p.timeline
}

func (p *ServerProfiler) write() error {
	profile, timeline, err := p.sampler.profile()
	if err != nil {
		return err
	}
	p.timeline = timeline
	data, err := profile.Bytes()
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(p.dir, runplan.ProfileCPU.FileName(runplan.ProcessBroker)), data, 0o600); err != nil {
		return err
	}
	if name := profile.Stripped(); name != "" {
		return fmt.Errorf("%s has no symbols; build it without strip or -s", name)
	}
	return nil
}
