package trial

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"slices"
	"strings"
)

// Profile is a kind of Go runtime profile that can be taken of every process in a trial. Profiling slows the processes, so the
// trial's record lists it as a perturbation.
type Profile string

// The profiles. The heap profile covers the whole life of the process: what was allocated, and what is in use at the end. The
// others cover the measurement only, without the warm-up.
const (
	ProfileCPU   Profile = "cpu"
	ProfileHeap  Profile = "heap"
	ProfileBlock Profile = "block"
	ProfileMutex Profile = "mutex"
	ProfileTrace Profile = "trace"
)

var allProfiles = Profiles{ProfileCPU, ProfileHeap, ProfileBlock, ProfileMutex, ProfileTrace}

// Accumulates reports whether the runtime never resets the profile, in which case a second trial in the same process would
// include the data of the first.
func (p Profile) Accumulates() bool { return p != ProfileCPU && p != ProfileTrace }

// fileName returns the name of the file that holds this profile of a process.
func (p Profile) fileName(process string) string {
	if p == ProfileTrace {
		return process + ".trace" // for go tool trace, not for pprof
	}
	return process + "." + string(p) + ".pprof"
}

// Profiles is a set of profiles, in the order of allProfiles. As a flag value, it is a comma-separated list.
type Profiles []Profile

// String returns the list in the form that Set accepts.
func (p *Profiles) String() string {
	var names []string
	for _, profile := range *p {
		names = append(names, string(profile))
	}
	return strings.Join(names, ",")
}

// Set parses a list such as cpu,heap. The order does not matter.
func (p *Profiles) Set(s string) error {
	var set Profiles
	for name := range strings.SplitSeq(s, ",") {
		profile := Profile(strings.TrimSpace(name))
		if !slices.Contains(allProfiles, profile) {
			return fmt.Errorf("profile %q: want some of %s", name, allProfiles.String())
		}
		set = append(set, profile)
	}
	*p = nil
	for _, profile := range allProfiles {
		if slices.Contains(set, profile) {
			*p = append(*p, profile)
		}
	}
	return nil
}

// Type returns the valid profiles, for the flag's help.
func (p *Profiles) Type() string { return allProfiles.String() }

// perturbed returns one entry per profile for Record.Perturbed, the list of things that slowed the trial.
func (p Profiles) perturbed() []string {
	var causes []string
	for _, profile := range p {
		causes = append(causes, "pprof "+string(profile))
	}
	return causes
}

// profileDoc tells a process which profiles to take, and in which directory to leave the files. The
// trial creates the directory, reads the files when all processes have ended, and then removes it.
type profileDoc struct {
	Profiles Profiles `json:"profiles"`
	Dir      string   `json:"dir"`
}

// startProfiles creates the directory to which all processes of the trial write their profiles, and sets up the profiler of this
// process.
func (t *trial) startProfiles() error {
	if len(t.Pprof) == 0 {
		return nil
	}
	dir, err := os.MkdirTemp("", "latencydemo-pprof-")
	if err != nil {
		return fmt.Errorf("directory for profiles: %w", err)
	}
	t.profiling = &profileDoc{Profiles: t.Pprof, Dir: dir}
	if !t.Case.Topology.HasClientProcesses() { // otherwise this process carries no load
		t.proc.profiler = newProfiler(t.proc.name, t.profiling)
	}
	if !t.Traits.OwnServer {
		t.warn("--pprof profiles only the clients, because the server is no process of ours")
	}
	return nil
}

// removeProfiles removes the directory of the profiles.
func (t *trial) removeProfiles() {
	if t.profiling != nil {
		_ = os.RemoveAll(t.profiling.Dir) // at worst, a temporary directory is left behind
	}
}

// profileFiles returns the contents of all complete profiles, keyed by file name.
func (t *trial) profileFiles() (map[string][]byte, error) {
	files := map[string][]byte{}
	if t.profiling == nil {
		return files, nil
	}
	entries, err := fs.Glob(os.DirFS(t.profiling.Dir), "*")
	if err != nil {
		return nil, fmt.Errorf("profiles: %w", err)
	}
	for _, name := range entries {
		if filepath.Ext(name) == partSuffix {
			continue // its process ended before the profile was complete
		}
		data, err := os.ReadFile(filepath.Join(t.profiling.Dir, name))
		if err != nil {
			return nil, fmt.Errorf("profiles: %w", err)
		}
		files[name] = data
	}
	return files, nil
}

// profiler takes the profiles of this process between mark and end, and writes each to a file. A
// profile that fails becomes a warning and does not stop the trial.
//
// A nil profiler takes none. The methods must not be called concurrently.
type profiler struct {
	process  string
	doc      profileDoc
	running  bool     // true between mark and end
	cpu      *os.File // open while the CPU profile is being taken
	trace    *os.File // open while the execution trace is being taken
	failures []string // warnings about profiles that failed
}

// Rates of the sampled profiles.
const (
	heapRate      = 16 << 10 // bytes allocated per sample; 32 times as frequent as the default, to catch rare allocations
	blockRateNs   = 10_000   // nanoseconds blocked per sample
	mutexFraction = 10       // contended unlocks per sample
)

// partSuffix ends the name of a profile's file until the profile is complete.
const partSuffix = ".part"

// newProfiler starts the heap profile, which must begin with the process. It returns nil for a nil doc.
func newProfiler(process string, doc *profileDoc) *profiler {
	if doc == nil {
		return nil
	}
	p := &profiler{process: process, doc: *doc}
	// latencydemo turns heap sampling off by setting the rate to 0. Any other program keeps its own rate.
	if p.wants(ProfileHeap) && runtime.MemProfileRate == 0 {
		runtime.MemProfileRate = heapRate
	}
	return p
}

// mark starts the profiles when the warm-up is over.
func (p *profiler) mark() {
	if p == nil {
		return
	}
	p.running = true
	if p.wants(ProfileBlock) {
		runtime.SetBlockProfileRate(blockRateNs)
	}
	if p.wants(ProfileMutex) {
		runtime.SetMutexProfileFraction(mutexFraction)
	}
	if p.wants(ProfileTrace) {
		p.trace = p.startFile(ProfileTrace, trace.Start)
	}
	if p.wants(ProfileCPU) { // last, so that the CPU profile excludes starting the other profiles
		p.cpu = p.startFile(ProfileCPU, pprof.StartCPUProfile)
	}
}

// end stops all profiles and writes their files. It does nothing unless the profiles are running.
func (p *profiler) end() {
	if p == nil || !p.running {
		return
	}
	p.running = false
	if p.cpu != nil {
		pprof.StopCPUProfile()
		p.keepError(ProfileCPU, p.finishFile(ProfileCPU, p.cpu))
	}
	if p.trace != nil {
		trace.Stop()
		p.keepError(ProfileTrace, p.finishFile(ProfileTrace, p.trace))
	}
	if p.wants(ProfileBlock) {
		runtime.SetBlockProfileRate(0)
		p.keepError(ProfileBlock, p.snapshot(ProfileBlock))
	}
	if p.wants(ProfileMutex) {
		runtime.SetMutexProfileFraction(0)
		p.keepError(ProfileMutex, p.snapshot(ProfileMutex))
	}
	if p.wants(ProfileHeap) {
		runtime.GC() // a heap profile shows the state after the last collection
		p.keepError(ProfileHeap, p.snapshot(ProfileHeap))
	}
}

// warnings returns one message per failed profile.
func (p *profiler) warnings() []string {
	if p == nil {
		return nil
	}
	return p.failures
}

func (p *profiler) wants(profile Profile) bool { return slices.Contains(p.doc.Profiles, profile) }

// keepError saves a non-nil err as a warning. The trial continues without that profile.
func (p *profiler) keepError(profile Profile, err error) {
	if err != nil {
		p.failures = append(p.failures, fmt.Sprintf("%s profile of %s: %v", profile, p.process, err))
	}
}

// startFile starts a profile that streams to a file, and returns the file. It returns nil if that fails.
func (p *profiler) startFile(profile Profile, start func(io.Writer) error) *os.File {
	f, err := os.Create(p.partName(profile))
	if err != nil {
		p.keepError(profile, err)
		return nil
	}
	if err := start(f); err != nil {
		p.keepError(profile, errors.Join(err, f.Close()))
		return nil
	}
	return f
}

// snapshot writes a profile that the runtime has collected.
func (p *profiler) snapshot(profile Profile) error {
	f, err := os.Create(p.partName(profile))
	if err != nil {
		return err
	}
	if err := pprof.Lookup(string(profile)).WriteTo(f, 0); err != nil {
		return errors.Join(err, f.Close())
	}
	return p.finishFile(profile, f)
}

// partName returns the temporary path that a profile has until it is complete.
func (p *profiler) partName(profile Profile) string {
	return filepath.Join(p.doc.Dir, profile.fileName(p.process)+partSuffix)
}

// finishFile closes the file of a complete profile and gives it its final name.
func (p *profiler) finishFile(profile Profile, f *os.File) error {
	if err := f.Close(); err != nil {
		return err
	}
	return os.Rename(p.partName(profile), filepath.Join(p.doc.Dir, profile.fileName(p.process)))
}
