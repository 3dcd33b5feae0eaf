package settle

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/plan/deployment"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/small/git"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
)

// Servers is what the command line adds to what the sessions know of their servers.
type Servers struct {
	Base, Head deployment.Target // the flags that apply to each side
	Replace    bool              // they name both servers anew; otherwise they supply only secrets and the command that builds
	Repo       string            // where the server's repository is now; "" if it has not moved
}

const hintOfTargets = "provide both servers as they were, and add --base-target A --head-target B"

// Restore finds the servers and the programs of both sides. It fails rather than let one server stand for two that may have differed,
// because the pairs would then call them equal.
func Restore(base, head *Side, given Servers) error {
	if err := cmp.Or(base.loadTarget(given.Base, given.Replace), head.loadTarget(given.Head, given.Replace)); err != nil {
		return err
	}
	if !given.Replace && (!base.startsFelix() || !head.startsFelix()) {
		if err := restoreServers(base, head, given.Repo); err != nil {
			return err
		}
	}
	if head.Commit == "" && given.Repo != "" {
		return cli.Usagef("leave --repo out", "--repo: the servers of these sessions are not built from commits")
	}
	return chooseSources(base, head)
}

func (s *Side) loadTarget(given deployment.Target, replace bool) (err error) {
	if replace {
		s.Target, err = cmd.LoadTarget(given)
		return err
	}
	stored, err := cmd.ReadSavedTarget(s.Session.Dir)
	if err != nil {
		return err
	}
	if stored.Serve == "" && given.Build != "" {
		return cli.Usagef("leave --build out", "--build: session %s has no server to build", s.Session.Dir)
	}
	stored.Build = cmp.Or(given.Build, stored.Build)
	if s.Target, err = cmd.ResumeTarget(stored, given); err != nil {
		return cli.Usagef("give only the flags that held a secret, or name both servers with --base-target and --head-target",
			"the flags or the target file do not fit the server of session %s", s.Session.Dir)
	}
	if s.Target.Build == "" && s.Target.Serve != "" {
		s.Target.Build = s.unsavedBuild()
	}
	if cmd.LacksSecret(s.Target) || secret.IsMasked(s.Target.Build) {
		return cli.Usagef("add, with the secrets in place of "+secret.Mask+": "+cmp.Or(phrase.Shell(cmd.MaskedFlags(s.Target)...), "--build COMMAND"),
			"session %s stores no secrets, so it needs them again", s.Session.Dir)
	}
	return nil
}

// unsavedBuild returns the command that built the server, for the sessions of releases that have not stored it.
func (s *Side) unsavedBuild() string {
	args := s.Session.Command
	for i, arg := range args {
		if command, ok := strings.CutPrefix(arg, "--build="); ok {
			return command
		} else if arg == "--build" && i+1 < len(args) {
			return args[i+1]
		}
	}
	if file, err := (deployment.Target{File: s.Target.File}).Load(os.Environ()); err == nil && file.Serve == s.Target.Serve {
		return file.Build
	}
	return ""
}

// restoreServers leaves servers where they are if their targets tell them apart, and otherwise plans to build their commits.
func restoreServers(base, head *Side, repo string) error {
	sameServer := base.Target.Broker == head.Target.Broker && base.Target.Serve == head.Target.Serve && base.Target.Dir() == head.Target.Dir()
	sameUse := slices.Equal(base.Env, head.Env)
	sharedBuild := base.Target.Dir() == head.Target.Dir() && base.Target.Build != head.Target.Build // one would overwrite the other
	switch {
	case head.Target.Running() && sameServer && sameUse:
		return cli.Usagef(hintOfTargets, "both sessions measured the server at %s, which cannot be in both states at once", head.Target.WithoutSecrets().Broker)
	case base.Target.Serve == "" && head.Target.Serve == "": // Check notices an upgrade of an installed server
		return nil
	case repo == "" && !sharedBuild && (!sameServer || !sameUse) && base.isInPlace() && head.isInPlace():
		return nil
	}
	return cmp.Or(base.findCommit(repo), head.findCommit(repo))
}

// isInPlace reports whether the directory of the server has the session's commit checked out, if the session knows of one.
func (s *Side) isInPlace() bool {
	then := s.Session.Server
	if then == nil || s.Target.Serve == "" {
		return true
	}
	now := optional.OrZero(session.RevisionOf(s.Target))
	buildsUnknownSources := s.Target.Build != "" && (then.Dirty || now.Dirty)
	return now.Commit == then.Commit && !buildsUnknownSources
}

// findCommit sets s.Repo and s.Commit. Without repo, it looks where the server was started, and then in the working directory.
func (s *Side) findCommit(repo string) error {
	revision, dir := s.Session.Server, s.Session.Dir
	switch {
	case revision == nil || s.Target.Serve == "":
		return cli.Usagef(hintOfTargets, "session %s knows no commit from which its server can be built again", dir)
	case revision.Dirty:
		return cli.Usagef("commit them and compare the commits, or "+hintOfTargets, "session %s measured uncommitted changes of its server", dir)
	}
	places := []string{s.Target.Dir(), "."}
	if repo != "" {
		places = []string{repo}
	}
	for _, place := range places {
		root, err := git.Runner{Dir: place}.Run("rev-parse", "--show-toplevel")
		if err != nil {
			continue
		}
		if s.Commit, err = (builds.Repo{Dir: root}).Commit(revision.Commit); err != nil {
			continue
		}
		if strings.Contains(s.Target.Serve, root+string(filepath.Separator)) {
			return cli.Usagef(hintOfTargets, "session %s starts its server by a path into %s, which has only one of the commits", dir, root)
		}
		s.Repo = root
		s.Target.ServeDir, err = filepath.Abs(cmp.Or(place, "."))
		return err
	}
	return cli.Usagef("add --repo DIR, the directory in which the server is built", "session %s: commit %s of its server is not found", dir, revision.Short())
}
