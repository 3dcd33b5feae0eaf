package run

import (
	"os"
	"path/filepath"

	"felix/internal/plan/deployment"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/matrix/internal/cmd"
)

// findTarget returns the server to measure. With --resume it is that of the session, if the flags tell which session that is.
// Otherwise the grid must tell, and prepareResumed restores the target.
func findTarget(o *runOptions) (deployment.Target, error) {
	switch {
	case o.resume && o.SessionDir != "":
		if _, err := os.Stat(filepath.Join(o.SessionDir, store.SessionFile)); err == nil {
			return restoreTarget(o.SessionDir, o)
		}
	case o.resume && o.grid == "":
		return deployment.Target{}, nil
	}
	return cmd.LoadTarget(o.Target)
}

// restoreTarget returns the target of the session in dir, with its secrets.
func restoreTarget(dir string, o *runOptions) (deployment.Target, error) {
	stored, err := cmd.ReadSavedTarget(dir)
	if err != nil {
		return stored, err
	}
	stored.Build = "" // a resumed session builds nothing
	t, err := cmd.ResumeTarget(stored, o.Target)
	if err == nil && cmd.LacksSecret(t) && !o.DryRun {
		err = cmd.SecretsMissing(dir, cmd.MaskedFlags(t))
	}
	return t, err
}

// openTarget builds and checks the server of a new session, and stores its description.
func (r *runner) openTarget() error {
	a := r.x.Arms[0]
	if a.Target.IsZero() {
		return nil
	}
	r.x.Stored.Server = session.RevisionOf(a.Target)
	if a.Target.Build != "" {
		r.Log("building the server")
	}
	if err := a.Target.RunBuild(r.x.Stop.Soft); err != nil {
		return err
	}
	if err := r.x.CheckServer(a); err != nil {
		return err
	}
	return cmd.WriteJSON(r.x.Stored.Dir, store.TargetFile, a.Target.WithoutSecrets())
}
