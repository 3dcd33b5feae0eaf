package ab

import (
	"os"
	"strings"

	"felix/internal/cli"
	"felix/internal/plan/deployment"
	"felix/internal/small/git"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// The arms of a comparison may measure servers that the user names, in three ways:
//
//	matrix ab --broker URL --head-set batch=8                   one server, two settings
//	matrix ab --base-target A --head-target B                   two servers
//	matrix ab --repo ../mybroker --target bench.yml v1 v2       a server that is built from each of two commits

func (o *Options) hasRepo() bool { return o.Repo != "" }

func (o *Options) hasSideTargets() bool { return o.BaseTarget != "" || o.HeadTarget != "" }

// repoExample is the hint for a command line that lacks a part.
const repoExample = "write it as: matrix ab --repo ../mybroker --build 'make server' " +
	"--serve './server --port {port}' --system nats BASE HEAD"

// GivenTarget returns the flags that name the server of one side. side is the value of --base-target or --head-target, a file
// or an address; the other flags apply to both sides.
func (o *Options) GivenTarget(side string) deployment.Target {
	t := o.Target
	switch {
	case side == "":
	case IsAddress(side):
		t.Broker = side
	default:
		t.File = side
	}
	return t
}

// IsAddress reports whether the server of a side is named by its address, and not by a file.
func IsAddress(side string) bool { return strings.Contains(side, ":") && !Exists(side) }

// Exists reports whether there is a file of that name.
func Exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// StartedTarget returns the target of a system that the bench starts. The flags for logging in are not meant for it.
func (o *Options) StartedTarget(system string) deployment.Target {
	return deployment.Target{System: system, Setup: o.Target.Setup, ReadyTimeout: o.Target.ReadyTimeout}
}

// checkSideTargets rejects an incomplete or contradictory use of --base-target and --head-target.
func (o *Options) checkSideTargets() error {
	if !o.hasSideTargets() {
		return nil
	}
	if o.BaseTarget == "" || o.HeadTarget == "" {
		return cli.Usagef("name both servers, or one for both sides with --target or --broker",
			"--base-target and --head-target need each other")
	}
	for _, name := range []string{"broker", "sub-broker", "serve", "build", "repo", "arm", "canary"} {
		if o.Flags.Changed(name) && (name != "build" || o.Target.Build != "") { // matrix reproduce has another --build
			return cli.Usagef("leave --"+name+" out", "--%s cannot be used with --base-target and --head-target", name)
		}
	}
	bothURLs := o.GivenTarget(o.BaseTarget).Running() && o.GivenTarget(o.HeadTarget).Running()
	if o.Target.File != "" && !bothURLs {
		return cli.Usagef("leave --target out, or give the two sides as URLs", "--target cannot be used with a file for one side")
	}
	return nil
}

// FindRepo decides whose commits are meant, and sets o.Repo: those of --repo, or else those of the repository that holds a
// target file with a command to serve. Call it only if the command line names commits.
func (o *Options) FindRepo() error {
	t, err := cmd.LoadTarget(o.Target)
	switch {
	case err != nil:
		return err
	case o.hasRepo() && t.Running():
		return cli.Usagef("compare two running servers with matrix ab --base-target A --head-target B",
			"--repo cannot be used with a running server, which is not built from a commit")
	case o.hasRepo() && t.Serve == "":
		return cli.Usagef(repoExample, "--repo needs --serve")
	case o.hasRepo() || t.Serve == "":
		return nil
	case t.File == "":
		return cli.Usagef(repoExample, "--serve needs --repo, to build the server of each commit")
	}
	if o.Repo, err = (git.Runner{Dir: t.Dir()}).Run("rev-parse", "--show-toplevel"); err != nil {
		return cli.Usagef("add --repo DIR", "--target %s is in no repository whose commits could be built", t.File)
	}
	return nil
}

// FindBuildableRepo is FindRepo for the commands that build many commits, and can measure nothing else.
func (o *Options) FindBuildableRepo() error {
	t, err := cmd.LoadTarget(o.Target)
	if err != nil {
		return err
	}
	if t.Running() {
		return cli.Usagef("give a target with build and serve, or compare two running servers with matrix ab --base-target",
			"a running server has no commits to search")
	}
	if err := o.FindRepo(); err != nil {
		return err
	}
	if o.Bin != "" && !o.hasRepo() {
		return cli.Usagef("leave --bin out", "--bin needs --repo: each commit of Felix has its own latencydemo")
	}
	return nil
}

// checkRepo rejects incomplete or contradictory uses of --repo.
func (o *Options) checkRepo() error {
	if !o.hasRepo() && (!o.hasBaseOrHead() || o.hasSideTargets()) {
		return nil
	}
	if err := o.FindRepo(); err != nil || !o.hasRepo() {
		return err
	}
	if o.Flags.Changed("arm") { // it compares settings, not commits
		return cli.Usagef("leave --arm out", "--arm cannot be used with --repo")
	}
	if !o.alike && o.Base == "" { // matrix aa measures one build against itself
		return cli.Usagef(repoExample, "--repo needs a commit as BASE")
	}
	return nil
}

// resolveTarget sets a.Target.
func (o *Options) resolveTarget(a *engine.Arm, f ArmFlags) (err error) {
	given := o.GivenTarget(f.Target)
	if f.System != "" {
		given = o.StartedTarget(f.System)
	}
	if a.Target, err = cmd.LoadTarget(given); err != nil {
		return err
	}
	if (a.Target.Running() || a.Target.Serve != "") && o.Flags.Changed("bench") {
		return cli.Usagef("leave --bench out", "--bench cannot be used with --repo, --serve or a running server")
	}
	return nil
}
