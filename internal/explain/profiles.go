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

// ReadProfiles reads the CPU profiles that the given trials (benchmark runs) left in the session directory. Trials without
// profiles are skipped. If a trial's profiles cannot be read, ReadProfiles reports the error through logf and skips the
// trial.
func ReadProfiles(s *runrecord.Session, trials []*runrecord.Record, logf func(format string, args ...any)) []Profile {
	var all []Profile
	for _, r := range trials {
		profiles, err := readTrialProfiles(s.RunDir(r.RunID), r)
		if err != nil {
			logf("left out: %v", err)
		}
		all = append(all, profiles...)
	}
	return all
}

// readTrialProfiles reads the CPU profiles of trial r from dir, which holds one file per profiled process.
func readTrialProfiles(dir string, r *runrecord.Record) (profiles []Profile, err error) {
	fsys := os.DirFS(dir)
	files, err := fs.Glob(fsys, "*"+cputime.Suffix)
	if err != nil {
		return nil, err
	}
	work, _ := workOf(r)
	for _, file := range files {
		p := Profile{Process: strings.TrimSuffix(file, cputime.Suffix), File: path.Join(dir, file), Work: work}
		content, err := fs.ReadFile(fsys, file)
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
