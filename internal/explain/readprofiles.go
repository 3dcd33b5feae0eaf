package explain

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"felix/internal/cputime"
	"felix/internal/runrecord"
)

// Profile is the CPU profile of one process in one run.
type Profile struct {
	Process string
	File    string  // path of the profile
	Work    float64 // messages delivered in the run, or MB in a throughput benchmark
	Costs   cputime.Costs
}

// ReadProfiles reads the CPU profiles that the given benchmark runs left in the session directory.
// A run may have none. A run with an unreadable profile is reported through logf and skipped.
func ReadProfiles(s *runrecord.Session, trials []*runrecord.Record, logf func(format string, args ...any)) []Profile {
	var all []Profile
	for _, r := range trials {
		work, _ := workOf(r)
		profiles, err := readProfileDir(s.RunDir(r.RunID), work)
		if err != nil {
			logf("left out: %v", err)
			continue
		}
		all = append(all, profiles...)
	}
	return all
}

// readProfileDir reads the profiles of one run, which did the given amount of work. dir holds one
// file per profiled process, such as "broker.cpu.pprof".
func readProfileDir(dir string, work float64) ([]Profile, error) {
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
		profiles = append(profiles, Profile{
			Process: strings.TrimSuffix(name, cputime.Suffix),
			File:    file,
			Work:    work,
			Costs:   costs,
		})
	}
	return profiles, nil
}

func readCosts(fsys fs.FS, name string) (cputime.Costs, error) {
	content, err := fs.ReadFile(fsys, name)
	if err != nil {
		return nil, err
	}
	return cputime.ReadCosts(bytes.NewReader(content))
}
