package options

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/machine/remains"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// serverFlags returns the names of the flags that say how to reach a server.
func serverFlags() []string {
	names := []string{"system", "system-set", "transport"}
	f := cli.NewFlagSet("")
	new(deployment.Target).Declare(f)
	f.VisitAll(func(flag *pflag.Flag) { names = append(names, flag.Name) })
	return names
}

// remainsServer describes the server if a run can leave something on it. The files in {dir} go with their server.
func (o *Options) remainsServer() remains.Server {
	var place []string
	switch {
	case o.Workload.System == workload.SystemFelix:
	case o.external != nil && o.Workload.UsesWebSocket(): // its path may hold a token
		place = []string{o.external.Addr}
	case o.external != nil:
		place = []string{o.external.Addr, o.external.Path}
	case o.serve.Command != "" && !strings.Contains(o.serve.Command, "{dir}"):
		place = []string{secret.Options(o.serve.Command), o.serve.Dir}
	}
	if place == nil {
		return remains.Server{}
	}
	user, _ := o.login.UserAndPassword() // each login may have an account of its own
	key := sha256.Sum256(fmt.Appendf(nil, "%v %q %q %q %q", o.Workload.System, place, user, o.login.Creds, o.login.CertPEM))
	program := os.Args[0]
	if o.HasParent() { // which may have built this one
		program = "latencydemo"
	}
	args := secret.Args(OnlyFlags(o.Flags, o.Args, serverFlags()...))
	return remains.Server{Key: fmt.Sprintf("%x", key), Command: phrase.Shell(slices.Insert(args, 0, program)...)}
}

// checkRemove rejects --remove without a server, and with flags that it would ignore.
func (o *Options) checkRemove() error {
	const hint = "copy the command that the run has printed"
	if !o.Flags.Changed(remains.RemoveFlag) {
		return nil
	}
	if others := WithoutFlags(o.Flags, o.Args, append(serverFlags(), remains.RemoveFlag)...); len(others) > 0 {
		return cli.Usagef(hint, "--remove measures nothing, and cannot be used with %s", others[0])
	}
	if o.Remove == "" || o.remainsServer() == (remains.Server{}) {
		return cli.Usagef(hint, "--remove needs the ID of a run, and the server on which it has left something")
	}
	return nil
}
