package reproduce

import (
	"fmt"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/judge/claim"
	"felix/internal/judge/stat"
	"felix/matrix/internal/ab"
	"felix/matrix/internal/cmd"
)

// options holds the flags of matrix reproduce.
type options struct {
	ab.Options
	trust bool // the user allows the demands of the claim
}

// parseReproduce parses the command line of matrix reproduce, and reads the claim that it names.
func parseReproduce(args []string) (*options, *claim.Claim, error) {
	o := &options{}
	f := newReproduceFlags(o)
	err := o.Parse(f, args)
	if err != nil {
		return nil, nil, err
	}
	o.TakeCommands()
	if f.NArg() != 1 {
		const hint = "matrix reproduce --help shows how to call it"
		return nil, nil, cli.Usagef(hint, "want one claim, not %d words", f.NArg())
	}
	if o.Canary != "" {
		if o.SlowBy, err = ab.ParseShare(o.Canary); err != nil {
			return nil, nil, err
		}
	}
	claimed, err := claim.Read(f.Arg(0))
	if err != nil {
		return nil, nil, cli.Usagef("analysis claim writes such a file", "%w", err)
	}
	return o, claimed, nil
}

// reproduceFlags lists the flags that matrix reproduce borrows from matrix ab.
var reproduceFlags = []string{
	"timeout", "cooldown", "results", "session", "canary", "no-wait", "dry-run", "setup", "fault",
	"broker", "sub-broker", "target", "base-target", "head-target", "broker-admin", "broker-pprof", "tenant", "namespace", "stream",
	"sub-stream", "user", "token", "token-env", "creds", "nkey", "tls-ca", "tls-pin", "server-name", "tls-cert", "tls-key",
}

func newReproduceFlags(o *options) *pflag.FlagSet {
	f := cli.NewFlagSet("matrix reproduce")
	f.StringVar(&o.Bin, "build", "", "commit or latencydemo (default: this checkout, or installed)")
	f.BoolVar(&o.trust, "trust", false, "allow the claim's commands, variables, files and commits")
	abFlags := ab.NewFlags(&o.Options)
	for _, name := range reproduceFlags {
		f.AddFlag(abFlags.Lookup(name))
	}
	return f
}

func Help(all bool) string {
	const common = "build trust session dry-run broker target base-target head-target token tls-ca"
	return fmt.Sprintf(`matrix reproduce measures a claim again, on this machine.

usage: matrix reproduce CLAIM.json [flags]

A claim is a figure that analysis claim has written into a file. Only ratios can be judged: those of
a case to its relay, or of two builds or settings. The claim is reproduced if the ratio of this
machine is certainly within 10 %% of the claimed one, or within the claim's interval. That takes %d to
%d pairs of trials.

If the claim compares two commits, these are built and measured. That needs a checkout.
If it was measured against running servers, name yours.
If it has only the digest of a command, give that command with --setup or --fault.
If it would do more on this machine than send a load, that is printed and needs --trust.

%s
exit codes: 0 reproduced; 1 not reproduced; 2 wrong flags, or a refused claim; 3 cannot be judged
`, stat.FewestPairs, claim.MaxPairs, cmd.FlagHelp(newReproduceFlags(&options{}), all, common))
}
