package runplan

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"

	"felix/internal/small/phrase"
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

// FileName returns the name of the file that holds this profile of a process.
func (p Profile) FileName(process string) string {
	if p == ProfileTrace {
		return process + ".trace" // for go tool trace, not for pprof
	}
	return process + "." + string(p) + ".pprof"
}

// Profiles is a set of profiles, in the order of allProfiles. As a flag value, it is a comma-separated list.
type Profiles []Profile

// String returns the list in the form that Set accepts.
func (p *Profiles) String() string {
	names := phrase.Each(*p, func(profile Profile) string { return string(profile) })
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
	*p = slices.DeleteFunc(slices.Clone(allProfiles), func(profile Profile) bool { return !slices.Contains(set, profile) })
	return nil
}

// Type returns the valid profiles, for the flag's help.
func (p *Profiles) Type() string { return allProfiles.String() }

// Perturbed returns one entry per profile for Record.Perturbed, the list of things that slowed the trial.
func (p Profiles) Perturbed() []string {
	return phrase.Each(p, func(profile Profile) string { return "pprof " + string(profile) })
}

// Profiled says how to take the CPU profile of a server that is a program of its own.
type Profiled struct {
	PprofURL string      `json:"pprof_url,omitempty"` // its pprof endpoint; if "", perf samples PIDs
	Trust    *tls.Config `json:"-"`                   // for that endpoint; may be nil
	PIDs     []int       `json:"-"`                   // all its processes on this machine
	WhyNot   string      `json:"-"`                   // why there is neither an endpoint nor a process
}
