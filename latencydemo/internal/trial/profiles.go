package trial

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"felix/internal/machine/cputime"
	"felix/internal/machine/serverset"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/usage"
)

// profiler takes the profiles that --pprof asks for. Without any, its methods do nothing.
type profiler struct {
	plan *runplan.Plan
	log  *journal
	doc  *role.ProfileDoc // for all processes; nil until start, and if profiling is off

	// Each is nil unless that profile is taken of a server that is another program.
	waits *usage.WaitProfiler
	cpu   *usage.ServerProfiler
}

// start creates the directory to which all processes of the trial write their profiles, and sets up the profiler of this
// process.
func (p *profiler) start(own *usage.Process) error {
	if len(p.plan.Pprof) == 0 {
		return nil
	}
	dir, err := os.MkdirTemp("", "latencydemo-pprof-")
	if err != nil {
		return fmt.Errorf("directory for profiles: %w", err)
	}
	p.doc = &role.ProfileDoc{Profiles: p.plan.Pprof, Dir: dir}
	if !p.plan.Case.Topology.HasClientProcesses() { // otherwise this process carries no load
		own.Profiler = usage.NewProfiler(own.Name, p.doc)
	}
	onlyOurs := func(kind runplan.Profile) bool { return kind != runplan.ProfileCPU && kind != runplan.ProfileBlock }
	if !p.plan.Traits.OwnServer && slices.ContainsFunc(p.plan.Pprof, onlyOurs) {
		p.log.Warn(finding.CodeUnobserved, "--pprof takes only cpu and block of the server, because it is no process of ours")
	}
	return nil
}

// attachToServer prepares the profiles of a server that cannot take them itself.
func (p *profiler) attachToServer(ctx context.Context, a *role.Access, set serverset.Set) {
	if p.plan.Traits.OwnServer || p.doc == nil {
		return
	}
	server := target.Profiled(p.plan, a, set)
	var attaching sync.WaitGroup
	if slices.Contains(p.plan.Pprof, runplan.ProfileBlock) {
		attaching.Go(func() { p.waits = usage.NewWaitProfiler(ctx, server, p.doc.Dir) })
	}
	if slices.Contains(p.plan.Pprof, runplan.ProfileCPU) {
		p.cpu = usage.NewServerProfiler(ctx, server, p.doc.Dir, p.plan.Sizes.Duration)
	}
	attaching.Wait()
}

// watch returns nil unless the plan FillsProfile.
func (p *profiler) watch() *profileWatch {
	switch {
	case !p.plan.FillsProfile():
		return nil
	case p.plan.Traits.OwnServer:
		return &profileWatch{count: (&usage.PieceCounter{Dir: p.doc.Dir}).Samples}
	}
	return &profileWatch{count: func() (int64, bool) { return p.cpu.Samples() }}
}

func (p *profiler) mark() {
	p.cpu.Mark()
	p.waits.Mark()
}

func (p *profiler) end() {
	p.cpu.End()
	p.waits.End()
}

// finish completes the profiles of a server that has ended. It returns its CPU profile over time, or nil.
func (p *profiler) finish() cputime.Timeline {
	if p.doc == nil {
		return nil
	}
	waitWarning := make(chan string, 1)
	go func() { waitWarning <- p.waits.Finish() }()
	timeline := p.finishCPU()
	if warning := <-waitWarning; warning != "" {
		p.log.Warn(finding.CodeUnobserved, "%s", warning)
	}
	if err := usage.ConvertBrokerWaits(p.doc.Dir); err != nil {
		p.log.Warn(finding.CodeUnobserved, "wait profile of %s: %v", runplan.ProcessBroker, err)
	}
	return timeline
}

func (p *profiler) finishCPU() cputime.Timeline {
	if warning := p.cpu.Finish(); warning != "" {
		p.log.Warn(finding.CodeServerUnprofiled, "%s", warning)
	}
	if !p.plan.Traits.OwnServer {
		return p.cpu.Timeline()
	}
	timeline, err := usage.JoinBrokerProfile(p.doc.Dir)
	if err != nil {
		p.log.Warn(finding.CodeUnobserved, "%s profile of %s: %v", runplan.ProfileCPU, runplan.ProcessBroker, err)
	}
	return timeline
}

// remove removes the directory of the profiles.
func (p *profiler) remove() {
	if p.doc != nil {
		_ = os.RemoveAll(p.doc.Dir) // at worst, a temporary directory is left behind
	}
}

// files returns the contents of all complete profiles, keyed by file name.
func (p *profiler) files() (map[string][]byte, error) {
	files := map[string][]byte{}
	if p.doc == nil {
		return files, nil
	}
	entries, err := fs.Glob(os.DirFS(p.doc.Dir), "*")
	if err != nil {
		return nil, fmt.Errorf("profiles: %w", err)
	}
	for _, name := range entries {
		if filepath.Ext(name) == usage.PartSuffix {
			continue // its process ended before the profile was complete
		}
		data, err := os.ReadFile(filepath.Join(p.doc.Dir, name))
		if err != nil {
			return nil, fmt.Errorf("profiles: %w", err)
		}
		files[name] = data
	}
	return files, nil
}
