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

// ReadProfiles reads the CPU profiles of those trials of a session that have some. It reports a trial whose profiles cannot be
// read through say, and leaves it out.
func ReadProfiles(s *runrecord.Session, trials []*runrecord.Record, say func(format string, args ...any)) []Profile {
	var all []Profile
	for _, r := range trials {
		profiles, err := readTrialProfiles(s.RunDir(r.RunID), r)
		if err != nil {
			say("left out: %v", err)
		}
		all = append(all, profiles...)
	}
	return all
}

// readTrialProfiles reads the CPU profiles of a trial from the directory with this name.
func readTrialProfiles(name string, r *runrecord.Record) (profiles []Profile, err error) {
	dir := os.DirFS(name)
	files, err := fs.Glob(dir, "*"+cputime.Suffix)
	if err != nil {
		return nil, err
	}
	work, _ := workOf(r)
	for _, file := range files {
		p := Profile{Process: strings.TrimSuffix(file, cputime.Suffix), File: path.Join(name, file), Work: work}
		content, err := fs.ReadFile(dir, file)
		if err == nil {
			p.Costs, err = cputime.ReadCosts(bytes.NewReader(content))
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.File, err)
		}
		profiles = append(profiles, p)
	}
	return profiles, nil
}
