package main

import (
	"github.com/spf13/pflag"
)

// bisectFlags are the flags of matrix ab that matrix bisect has too.
var bisectFlags = []string{
	"bench", "allow-unknown", "gate", "noise-floor", "grid", "only", "timeout", "cooldown", "sentinel",
	"results", "session-dir", "session-file", "resume", "markdown", "no-explain", "no-wait", "dry-run",
}

// resumedBisectFlags are the flags that can be given with --resume. The bisection keeps all others.
var resumedBisectFlags = []string{"resume", "session-file", "timeout", "cooldown", "sentinel", "markdown", "no-explain", "no-wait", "dry-run"}

func newBisectFlags(o *abOptions) *pflag.FlagSet {
	f := newFlagSet("matrix bisect")
	all := newABFlags(o)
	for _, name := range bisectFlags {
		f.AddFlag(all.Lookup(name))
	}
	return f
}

func bisectHelp(bool) string {
	return `matrix bisect finds the commit that made something worse.

usage: matrix bisect GOOD [BAD] [flags]
       matrix bisect --resume DIR

It first measures BAD (default: HEAD) against GOOD in pairs, as matrix ab does. If BAD is worse, it
measures the commits between them, each only until it is certain on which side that commit is. A
commit that does not build or cannot be judged is left out. Then the answer may be a range of
commits. In the end it measures the commit that was found against its parent, and says what became
slower. For the commits of another repository, see docs/gate-your-broker.md.

` + newBisectFlags(&abOptions{}).FlagUsages() + `
exit codes: 0 a commit or a range was found; 2 wrong flags, or nothing can be measured; 3 BAD is not
certainly worse, or the search was interrupted
`
}
