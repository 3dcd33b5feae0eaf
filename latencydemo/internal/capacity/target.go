package capacity

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/cli"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/runplan"
)

// targetFile describes the user's server in the directory of a search, without secrets. The command in the session would
// not do: its paths are relative, and its target file may change.
const targetFile = "target.json"

// readTarget loads the user's server, if there is one. A resumed search keeps its own, and takes only secrets from given.
func (s *capacitySearch) readTarget(given deployment.Target) error {
	load := given.Load
	if s.resumed != nil {
		stored, err := readStoredTarget(s.resumeDir)
		if err != nil {
			return cli.Usagef("begin a new search", "--resume: %w", err)
		}
		load = func(environ []string) (deployment.Target, error) { return stored.Restore(given, environ) }
	}
	t, err := load(os.Environ())
	if err != nil {
		return err
	}
	if s.resumed != nil && !t.Includes(given) {
		return cli.Usagef("repeat only a flag that held a secret", "--resume continues the same search, on the same server")
	}
	if err := s.options.UseTarget(t, os.Environ()); err != nil {
		return err
	}
	if err := s.options.Workload.CheckCommands(); err != nil {
		return &cli.UsageError{Err: err, Hint: workload.CommandHint}
	}
	return nil
}

func readStoredTarget(dir string) (t deployment.Target, err error) {
	data, err := os.ReadFile(filepath.Join(dir, targetFile))
	if errors.Is(err, fs.ErrNotExist) {
		return t, nil
	}
	if err != nil {
		return t, err
	}
	err = json.Unmarshal(data, &t)
	return t, err
}

func (s *capacitySearch) storeTarget() error {
	if s.options.Target.IsZero() {
		return nil
	}
	data, err := json.MarshalIndent(s.options.Target.WithoutSecrets(), "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(s.x.Stored.Dir, targetFile), append(data, '\n'), 0o666)
}

// checkServer builds and tries the user's server, so that a mistake is not taken for a rate that is too high.
func (s *capacitySearch) checkServer(ctx context.Context, p *runplan.Plan) error {
	if !p.UsersServer {
		return nil
	}
	if s.resumed == nil { // a resumed search goes on with the same build
		if err := s.options.BuildServer(ctx, s.stderr); err != nil {
			return err
		}
	}
	_, err := trial.CheckRights(ctx, p)
	return err
}
