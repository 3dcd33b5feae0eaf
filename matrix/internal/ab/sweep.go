package ab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/plan/deployment"
	"felix/internal/session/builds"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// Limits of --commits. The servers of all commits run at once, and each waits for the turns of all others.
const (
	minCommits     = 3
	defaultCommits = 11
	maxCommits     = 21
)

const sweepHelpIntro = `matrix sweep measures commits of a range together, and finds the slow drift that passes the gate one
commit at a time. It judges the last commit (head) against the first (base), as matrix ab does. Then
it shows every commit against the first, and says whether a change is a step or a slope.

usage: matrix sweep FIRST..LAST [flags]
       matrix sweep FIRST..LAST --target FILE [--repo DIR] [flags]
       matrix sweep FIRST..LAST --repo DIR --build COMMAND --serve COMMAND --system NAME [flags]
       matrix sweep --resume DIR [--budget 20m]

`

const sweepHelpFooter = `
The commits are evenly spread over the first parents of LAST, with both ends. One that does not
build is skipped, unless it is an end. Each pair is a round with one trial of every commit.
exit codes, for LAST against FIRST: 0 pass; 1 a regression; 2 cannot judge; 3 inconclusive
`

// SweepHelp returns the help of matrix sweep. It lists the rare flags only if all is set.
func SweepHelp(all bool) string {
	return sweepHelpIntro + cmd.FlagHelp(newSweepFlags(&Options{}, new(int)), all, "commits "+commonFlags+" repo build") + sweepHelpFooter
}

func newSweepFlags(o *Options, commits *int) *pflag.FlagSet {
	f := o.NewFlagSet(gate.KindSweep)
	f.IntVar(commits, "commits", defaultCommits, "measure up to `N` commits of the range")
	o.addSharedFlags(f, "canary", "bisect-exit")
	f.Lookup("broker").Hidden, f.Lookup("sub-broker").Hidden = true, true // only there to say why they have no meaning
	return f
}

// SweepCommand runs matrix sweep, a comparison whose arms are commits of a range. The first is base and the last is head, so
// the plan, the tests and the verdict are those of matrix ab for these two.
func SweepCommand(c *cmd.Console, args []string) (int, error) {
	o, commits := &Options{}, 0
	if err := o.Parse(newSweepFlags(o, &commits), args); err != nil {
		return 0, err
	}
	d, err := o.configureSweep(c, commits)
	if err != nil {
		return 0, err
	}
	g := newGated(c, o, d)
	return o.Run(g.x, g.gate, g.writePlan, g.report)
}

// configureSweep returns the stored sweep for --resume, or else a new one of up to so many commits.
func (o *Options) configureSweep(c *cmd.Console, commits int) (*engine.Draft, error) {
	if o.Resume != "" {
		if err := o.checkResume(); err != nil {
			return nil, err
		}
		return o.restoreGate(c, o.Resume, nil)
	}
	first, last, err := splitRange(o.Flags.Args())
	if err != nil {
		return nil, err
	}
	if commits < minCommits || commits > maxCommits {
		return nil, cli.Usagef("matrix ab compares two commits", "--commits %d: want %d to %d", commits, minCommits, maxCommits)
	}
	if err := cmp.Or(o.checkBenchFlags(), o.FindBuildableRepo()); err != nil {
		return nil, err
	}
	repo := builds.Repo{Dir: o.Repo}
	line, err := repo.FirstParents(first, last)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.Flags.Arg(0), err)
	}
	if len(line) < minCommits {
		return nil, cli.Usagef("compare the two with matrix ab, or begin at an older commit",
			"%s has no commit between its ends", o.Flags.Arg(0))
	}
	swept := &gate.Range{Bisect: o.flagsForBisect()}
	var arms []ArmFlags
	for _, position := range spread(len(line), commits) {
		arm, subject, _ := strings.Cut(repo.CommitTitle(line[position]), " ")
		swept.Commits = append(swept.Commits, gate.Commit{Arm: arm, Subject: subject, Position: position})
		aside := position > 0 && position < len(line)-1
		arms = append(arms, ArmFlags{Name: arm, source: line[position], sourceFlag: "commit", aside: aside})
	}
	d, err := o.plan(c, arms)
	if err == nil {
		d.Range = swept
	}
	return d, err
}

// splitRange returns the ends of the range in args. As in git, a missing end is HEAD.
func splitRange(args []string) (first, last string, err error) {
	const hint = "write it as matrix sweep v1.2..HEAD"
	if len(args) != 1 {
		return "", "", cli.Usagef(hint, "want one range of commits, not %s", phrase.Count(len(args), "argument"))
	}
	first, last, isRange := strings.Cut(args[0], "..")
	switch {
	case !isRange:
		return "", "", cli.Usagef(hint, "%q is no range of commits", args[0])
	case strings.HasPrefix(last, "."):
		return "", "", cli.Usagef("write it with two dots", "%s: three dots name two branches, but a sweep follows one", args[0])
	}
	return cmp.Or(first, "HEAD"), cmp.Or(last, "HEAD"), nil
}

// spread returns up to n evenly spread positions among length, with both ends. Both must be at least 2.
func spread(length, n int) []int {
	positions := make([]int, min(length, n))
	gaps := len(positions) - 1
	for i := range positions {
		positions[i] = (i*(length-1) + gaps/2) / gaps
	}
	return positions
}

// flagsForBisect returns the given flags that say what is measured and how it is judged, with their secrets masked.
func (o *Options) flagsForBisect() (args []string) {
	shared := append(deployment.FlagNames(),
		"repo", "system", "keep-server", "bin", "bench", "allow-unknown", "gate", "noise-floor", "grid", "only")
	for _, flag := range cmd.GivenFlags(o.Flags) {
		if slices.Contains(shared, flag.Name) {
			for _, value := range valuesOf(flag) {
				args = append(args, "--"+flag.Name, value)
			}
		}
	}
	return secret.Args(args)
}
