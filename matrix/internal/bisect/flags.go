package bisect

import (
	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/matrix/internal/ab"
	"felix/matrix/internal/cmd"
)

// bisectFlags lists the flags of matrix bisect. Each step of a bisection is an A/B comparison of two
// commits, so all flags are borrowed from matrix ab and defined in NewFlags. The help lists them in
// this order.
var bisectFlags = []string{
	"target", "repo", "build", "serve", "setup", "system", "serve-dir", "ready-timeout", "keep-server", "bin", // the user's server
	"user", "token", "token-env", "creds", "nkey", "tls-ca", "tls-pin", "server-name", "tls-cert", "tls-key",
	"broker",                 // only to say why it has no meaning
	"bench", "allow-unknown", // which benchmark binary measures
	"gate", "noise-floor", // what counts as worse
	"grid", "only", // which cases are measured
	"timeout", "cooldown", "sentinel", // the timing of a trial
	"results", "session", "session-file", "resume", // where the state is kept
	"markdown", "verbose", "no-explain", "no-report", // the output
	"no-wait", "dry-run", // whether to start
}

// resumedBisectFlags are the flags allowed with --resume. All other flags keep the values that the
// bisection started with.
var resumedBisectFlags = []string{
	"serve", "build", "setup", // for their secrets
	"timeout", "cooldown", "sentinel",
	"session-file", "resume",
	"markdown", "verbose", "no-explain", "no-report",
	"no-wait", "dry-run",
}

// newBisectFlags returns the flag set of matrix bisect, which stores the parsed values in o.
func newBisectFlags(o *ab.Options) *pflag.FlagSet {
	f := cli.NewFlagSet("matrix bisect")
	abFlags := ab.NewFlags(o)
	for _, name := range bisectFlags {
		f.AddFlag(abFlags.Lookup(name))
	}
	f.Lookup("broker").Hidden = true
	return f
}

// Help returns the help text. It lists the rare flags only if all is set.
func Help(all bool) string {
	const common = "gate grid only session markdown resume dry-run target system serve repo build"
	return `matrix bisect finds the commit that made something worse.

usage: matrix bisect GOOD [BAD] [flags]
       matrix bisect GOOD [BAD] --target FILE [--repo DIR] [flags]
       matrix bisect --resume DIR

It first measures BAD (default: HEAD) against GOOD in pairs, as matrix ab does. If BAD is worse, it
measures the commits between them, each only until it is certain on which side that commit is. A
commit that does not build or cannot be judged is left out. Then the answer may be a range of
commits. In the end it measures the commit that was found against its parent, and says what became
slower. With a target that has build and serve, the commits are those of your own server.

` + cmd.FlagHelp(newBisectFlags(&ab.Options{}), all, common) + `
exit codes: 0 a commit or a range was found; 2 wrong flags, or nothing can be measured; 3 BAD is not
significantly worse, or is worse too rarely to search for, or the search was interrupted
`
}
