package main

import (
	"path/filepath"
	"strings"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/session"
)

// This file saves and restores the arms of an A/B comparison, for --resume. An arm is one of the compared
// builds, with its settings. It is saved as a gate.Arm in the file ab.json of the session directory. Paths
// are saved relative to that directory, so that the directory can be moved.
//
// An arm's benchmark binary measures one of three things:
//   - by default, a broker that the binary starts itself;
//   - with --bench head, a separate broker binary, Arm.Broker;
//   - with --repo, a server built from a commit of another repository, Arm.Server.

// fromCommitPrefix precedes the commit id in gate.Arm.From if the arm has a Server.
const fromCommitPrefix = "commit "

// storedArm converts an arm to its form in ab.json. restoreArm is the inverse.
func (x *experiment) storedArm(a *arm) gate.Arm {
	stored := gate.Arm{
		Name:       a.Name,
		From:       a.source.String(),
		Set:        a.allSettings(),
		Build:      a.Build,
		BenchBuild: a.BenchBuild,
		Binary:     x.relative(a.Binary),
		Grid:       a.fullGrid,
	}
	if a.Server != nil {
		stored.From = fromCommitPrefix + a.commit
		stored.Serve = a.Server.Command
		stored.ServeDir = x.relative(a.Server.Dir)
	}
	if a.Broker != nil {
		stored.Broker = x.relative(a.Broker.Binary)
		stored.Without = a.Broker.Without
	}
	return stored
}

// relative returns the slash-separated path of file, relative to the session directory. If there is no such
// path, it returns the path as given.
func (x *experiment) relative(file string) string {
	dir, err := filepath.Abs(x.Dir)
	if err != nil {
		return filepath.ToSlash(file)
	}
	path, err := filepath.Rel(dir, file)
	if err != nil {
		return filepath.ToSlash(file)
	}
	return filepath.ToSlash(path)
}

// restoreArm converts an entry of ab.json back to an arm. dir is the session directory, and bench is the
// value of --bench.
func restoreArm(dir string, stored *gate.Arm, bench string) (*arm, error) {
	if stored.Grid == nil || len(stored.Grid.Cells) == 0 {
		return nil, cli.Usagef(hintStartAnew, "--resume %s: the session has no grid for %s", dir, stored.Name)
	}
	root, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	absolute := func(path string) string { return filepath.Join(root, filepath.FromSlash(path)) }

	a := &arm{
		Arm: session.Arm{
			Name:       stored.Name,
			Binary:     absolute(stored.Binary),
			Build:      stored.Build,
			BenchBuild: stored.BenchBuild,
		},
		source:   session.Source{SavedDescription: stored.From},
		fullGrid: stored.Grid,
	}
	a.restoreSettings(stored.Set)
	if err := a.setGrid(bench); err != nil {
		return nil, err
	}

	hasServer := stored.Serve != "" && stored.BenchBuild != nil
	switch {
	case hasServer:
		a.commit = strings.TrimPrefix(stored.From, fromCommitPrefix)
		a.Server = &session.Server{Command: stored.Serve, Dir: absolute(stored.ServeDir)}
	case bench == gate.BenchHead:
		if stored.BenchBuild == nil || stored.Broker == "" {
			return nil, cli.Usagef(hintStartAnew,
				"--resume %s: the session has no broker for %s", dir, stored.Name)
		}
		a.Broker = &session.Broker{Binary: absolute(stored.Broker), Without: stored.Without}
	}
	return a, nil
}

// restoreSettings is the inverse of allSettings. It separates environment variables, such as
// "env.GOGC=off", from other settings, such as "payload=256".
func (a *arm) restoreSettings(all []string) {
	for _, setting := range all {
		if variable, isEnv := strings.CutPrefix(setting, "env."); isEnv {
			a.Env = append(a.Env, variable)
		} else {
			a.settings = append(a.settings, setting)
		}
	}
}
