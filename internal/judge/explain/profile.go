package explain

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"felix/internal/judge/compare"
	"felix/internal/judge/stat"
	"felix/internal/machine/cputime"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// Profile is the CPU profile of one process in one run.
type Profile struct {
	Process string
	File    string  // path of the profile
	Work    float64 // messages delivered in the run, or MB in a throughput benchmark
	Costs   cputime.Costs
	UsedNs  float64 // CPU time of the process, as the kernel has counted it; 0 or NaN if unknown

	Waits      *cputime.Waits // nil without a wait profile
	MsgsPerSec float64        // published messages that the system has handled

	Heap       *cputime.Allocations // nil without a heap profile
	Deliveries float64
}

// ReadProfiles reads the CPU profiles that the given benchmark runs left in the session directory.
// A run may have none. A run with an unreadable profile is reported through logf and skipped.
func ReadProfiles(s *store.Session, trials []*runrecord.Record, logf func(format string, args ...any)) []Profile {
	var all []Profile
	for _, r := range trials {
		profiles, err := readProfileDir(s.RunDir(r.RunID), r)
		if err != nil {
			logf("left out: %v", err)
			continue
		}
		all = append(all, profiles...)
	}
	return all
}

// readProfileDir reads the profiles of one run. dir holds one
// file per profiled process, such as "broker.cpu.pprof".
func readProfileDir(dir string, r *runrecord.Record) ([]Profile, error) {
	work, _ := workOf(r)
	fsys := os.DirFS(dir)
	names, err := fs.Glob(fsys, "*"+cputime.Suffix)
	if err != nil {
		return nil, err
	}
	var profiles []Profile
	for _, name := range names {
		file := path.Join(dir, name)
		costs, err := readCosts(fsys, name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		process := strings.TrimSuffix(name, cputime.Suffix)
		waits, err := readIfThere(beside(file, cputime.WaitSuffix), cputime.ReadWaits)
		if err != nil {
			return nil, err
		}
		if waits != nil && r.Rates.WindowNs > 0 { // the profile of a short run outlasts the load
			waits.Covered = min(waits.Covered, time.Duration(r.Rates.WindowNs))
		}
		heap, err := readIfThere(beside(file, cputime.HeapSuffix), cputime.ReadAllocations)
		if err != nil {
			return nil, err
		}
		profiles = append(profiles, Profile{
			Process:    process,
			File:       file,
			Work:       work,
			Costs:      costs,
			UsedNs:     cpuNs(r, process),
			Waits:      waits,
			MsgsPerSec: messageRate(r),
			Heap:       heap,
			Deliveries: float64(r.Completed()),
		})
	}
	return profiles, nil
}

// beside returns the path of another profile that belongs to a CPU profile.
func beside(cpuFile, suffix string) string {
	return strings.TrimSuffix(cpuFile, cputime.Suffix) + suffix
}

// readIfThere returns nil if the run has no such profile.
func readIfThere[P any](file string, read func(io.Reader) (*P, error)) (*P, error) {
	content, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	p, err := read(bytes.NewReader(content))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return p, nil
}

func readCosts(fsys fs.FS, name string) (cputime.Costs, error) {
	content, err := fs.ReadFile(fsys, name)
	if err != nil {
		return nil, err
	}
	return cputime.ReadCosts(bytes.NewReader(content))
}

// Code lists the functions whose CPU time differs between the CPU profiles of two versions, base
// and head. Times are in microseconds per unit of work: per delivered message, or per MB in a
// throughput benchmark.
type Code struct {
	BaseRuns  int        `json:"base_runs"` // number of profiled runs of base
	HeadRuns  int        `json:"head_runs"` // number of profiled runs of head
	Functions []Function `json:"functions"` // statistically significant changes, largest first
	// Detectable is the approximate minimum CPU time at which a new function would be detected. It is unknown if the
	// profiles lack much of the CPU time, or vary too much.
	Detectable Number `json:"detectable"`
	// Coverage is the lowest share of a process's measured CPU time that the profiles of a side hold.
	Coverage Number `json:"coverage"`
	// Unprofiled names the processes that lack a profile, such as a third-party server.
	Unprofiled []string `json:"unprofiled,omitempty"`
}

// Function is a function whose CPU time changed.
type Function struct {
	Process string        `json:"process"`
	Name    string        `json:"function"` // "" for the runtime's own work, such as collecting garbage
	Purpose cputime.Group `json:"purpose"`  // kind of work, such as copying or scheduling
	Line    string        `json:"line"`     // the source line that took the most time
	Base    Number        `json:"base"`
	Head    Number        `json:"head"`
	Delta   Number        `json:"delta"` // Head - Base
	Low     Number        `json:"low"`   // Low and High bound the 95 % confidence interval of Delta
	High    Number        `json:"high"`
	P       Number        `json:"p"` // p-value, corrected for the number of functions tested
	// Counterpart is the function that the cost moved from or to, and Other its name. It is nil if the cost is new or has disappeared.
	Counterpart *Function `json:"-"`
	Other       string    `json:"other"`

	File string `json:"-"` // path of the last profile of the side on which the function took more time
}

// compareProfiles finds the functions whose CPU time changed significantly. It returns nil if a
// side has no profiles.
func compareProfiles(base, head []Profile) *Code {
	if len(base) == 0 || len(head) == 0 {
		return nil
	}
	base, head = withoutSparse(base), withoutSparse(head)
	spenders := allSpenders(slices.Concat(base, head))
	baseCosts := costsOf(spenders, base)
	headCosts := costsOf(spenders, head)
	allCosts := slices.Concat(baseCosts, headCosts)
	relativeSD := runToRunSD(allCosts)

	functions := make([]Function, len(spenders))
	for i, s := range spenders {
		functions[i] = compareCosts(s, &baseCosts[i], &headCosts[i], relativeSD)
	}
	changed := slices.DeleteFunc(significantFunctions(functions), func(f Function) bool {
		return f.withinGap(coverageOf(base, f.Process), coverageOf(head, f.Process))
	})
	slices.SortStableFunc(changed, func(a, b Function) int {
		return cmp.Compare(b.sizeOfChange(), a.sizeOfChange())
	})
	linkCounterparts(changed)
	code := &Code{
		BaseRuns:   countRuns(base),
		HeadRuns:   countRuns(head),
		Functions:  changed,
		Detectable: minDetectableCost(allCosts, relativeSD),
		Coverage:   Number(min(lowestCoverage(base), lowestCoverage(head))),
	}
	if code.Coverage < MinCoverage {
		code.Detectable = Number(math.NaN())
	}
	return code
}

// significantFunctions corrects the p-values for the number of functions tested, and returns the
// functions whose change is still significant.
func significantFunctions(functions []Function) []Function {
	uncorrected := make([]float64, len(functions))
	for i := range functions {
		uncorrected[i] = float64(functions[i].P)
	}
	var significant []Function
	for i, p := range stat.Holm(uncorrected) {
		if p <= compare.RiskOfDetails {
			f := functions[i]
			f.P = Number(p)
			significant = append(significant, f)
		}
	}
	return significant
}

// isNewIn reports whether f is a named function of one of the processes, whose time has not just moved.
func (f *Function) isNewIn(processes []string) bool {
	return slices.Contains(processes, f.Process) && cputime.Named(f.Name) && f.Counterpart == nil
}

func (f *Function) sizeOfChange() float64 { return math.Abs(float64(f.Delta)) }

// linkCounterparts pairs up the functions between which a cost has moved, as after a rename.
// functions must be sorted by size of change, largest first.
func linkCounterparts(functions []Function) {
	for i := range functions {
		larger := &functions[i]
		for k := i + 1; k < len(functions); k++ {
			smaller := &functions[k]
			unlinked := larger.Counterpart == nil && smaller.Counterpart == nil
			if unlinked && cancelOut(larger, smaller) {
				larger.Counterpart, larger.Other = smaller, cmp.Or(smaller.Name, "runtime")
				smaller.Counterpart, smaller.Other = larger, cmp.Or(larger.Name, "runtime")
			}
		}
	}
}

// cancelOut reports whether, within one process, one function grew by about as much as the other
// shrank.
func cancelOut(larger, smaller *Function) bool {
	const minSizeRatio = 0.7 // of the smaller change to the larger
	opposite := larger.Delta*smaller.Delta < 0
	similar := smaller.sizeOfChange() > minSizeRatio*larger.sizeOfChange()
	return larger.Process == smaller.Process && opposite && similar
}

// countRuns returns how many runs the profiles come from. Each run has one profile per process.
func countRuns(profiles []Profile) int {
	perProcess := map[string]int{}
	maxCount := 0
	for _, p := range profiles {
		perProcess[p.Process]++
		maxCount = max(maxCount, perProcess[p.Process])
	}
	return maxCount
}

// unprofiled returns the processes that lack a profile on either side.
func (t *Trials) unprofiled() []string {
	if len(t.Head) == 0 {
		return nil
	}
	var names []string
	for _, process := range t.Head[0].Processes {
		if !hasProfile(t.BaseProfiles, process.Name) || !hasProfile(t.HeadProfiles, process.Name) {
			names = append(names, process.Name)
		}
	}
	return names
}

func hasProfile(profiles []Profile, process string) bool {
	return slices.ContainsFunc(profiles, func(p Profile) bool { return p.Process == process })
}
