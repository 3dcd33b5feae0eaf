package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"felix/broker"
	"felix/broker/service"
	"felix/internal/cli"
	"felix/internal/small/phrase"
)

const tokenUsage = `Usage: brokerd token --keys DIR [flags]

Prints a token for one tenant, signed with the key in DIR. If DIR has no keys, it makes them
and a certificate, and prints the command that starts a broker with both.
DIR may also be that of brokerd --dev.

A PATH is tenant/namespace/name. A * stands for any namespace or name, and 'acme/*' for all
that the tenant acme has. The flags that take a PATH are repeatable. For example:

  brokerd token --keys keys --publish acme/shop/orders --subscribe 'acme/*' > token

`

const tokenHelpHint = "brokerd token --help lists the flags"

// permissionFlags are the flags that allow actions on a path.
var permissionFlags = []struct {
	name, help string
	actions    []broker.Action
}{
	{"publish", "allow publishing to the streams at `PATH`", []broker.Action{broker.ActionPublish}},
	{"subscribe", "allow subscribing to the streams at `PATH`", []broker.Action{broker.ActionSubscribe}},
	{"cache-read", "allow reading the caches at `PATH`", []broker.Action{broker.ActionCacheRead}},
	{"cache-write", "allow writing the caches at `PATH`", []broker.Action{broker.ActionCacheWrite}},
	{"all", "allow all four at `PATH`",
		[]broker.Action{broker.ActionPublish, broker.ActionSubscribe, broker.ActionCacheRead, broker.ActionCacheWrite}},
}

// tokenCommand is the parsed command line of brokerd token.
type tokenCommand struct {
	help     string // help text to print instead of a token; "" if --help is not set
	keys     string // the directory of the key pair
	ttl      time.Duration
	tenant   string
	perms    []string
	register []string // the flags of brokerd that register a stream or cache for each path
}

// runToken carries out brokerd token, and returns the exit code.
func runToken(args []string, stdout, stderr io.Writer) int {
	c, err := parseToken(args)
	if err != nil {
		return fail(stderr, exitNotStarted, err)
	}
	if c.help != "" {
		return printInfo(command{help: c.help}, stdout, stderr)
	}
	issuer, err := service.OpenIssuer(c.keys)
	if err != nil {
		return fail(stderr, exitNotStarted, err)
	}
	if len(issuer.Created) > 0 {
		if err := c.explainNewKeys(issuer, stderr); err != nil {
			return fail(stderr, exitFailed, err)
		}
	}
	token, err := issuer.Token(c.tenant, c.perms, c.ttl)
	if err != nil {
		return fail(stderr, exitFailed, err)
	}
	out := cli.NewOutput(stdout)
	fmt.Fprintln(out, token)
	if err := out.Err(); err != nil {
		return fail(stderr, exitFailed, err)
	}
	return exitOK
}

// explainNewKeys says how to start a broker that takes the token. That broker needs a certificate in a file,
// or no client could trust it.
func (c *tokenCommand) explainNewKeys(issuer *service.Issuer, stderr io.Writer) error {
	certFile, keyFile, err := issuer.Certificate()
	if err != nil {
		return err
	}
	say(stderr, "made %s", phrase.List(issuer.Created))
	say(stderr, "let the clients trust %s, and start the broker with:", certFile)
	fmt.Fprintf(stderr, "brokerd %s \\\n  %s\n", strings.Join(c.register, " "), phrase.Shell(
		"--set", "auth_jwks="+c.tenant+":"+issuer.JWKSFile, "--set", "tls_cert="+certFile, "--set", "tls_key="+keyFile))
	return nil
}

// parseToken parses and validates the arguments after "token". Every error is a *cli.UsageError.
func parseToken(args []string) (tokenCommand, error) {
	var c tokenCommand
	fs := cli.NewFlagSet("brokerd token")
	fs.StringVar(&c.keys, "keys", "", "the `DIR` with signing-key.pem and jwks.json")
	paths := make([][]string, len(permissionFlags))
	for i, flag := range permissionFlags {
		fs.StringArrayVar(&paths[i], flag.name, nil, flag.help)
	}
	fs.DurationVar(&c.ttl, "ttl", 24*time.Hour, "let the token expire after this `TIME`")

	err := cli.ParseFlags(fs, args, tokenHelpHint)
	if wrong, ok := errors.AsType[*cli.UsageError](err); ok {
		return c, cli.Usagef(wrong.Hint, "%s", oneLine(err))
	}
	switch {
	case errors.Is(err, pflag.ErrHelp):
		c.help = tokenUsage + cli.FlagHelp(fs)
		return c, nil
	case fs.NArg() > 0:
		return c, cli.Usagef(tokenHelpHint, "unexpected argument %q", fs.Arg(0))
	case c.keys == "":
		return c, cli.Usagef("add --keys DIR; a new directory gets new keys", "no keys to sign the token with")
	case c.ttl < time.Second:
		return c, cli.Usagef("write a time such as 15min or 720h", "--ttl %v: want at least 1s", c.ttl)
	}
	for i, flag := range permissionFlags {
		for _, path := range paths[i] {
			if err := c.allow(flag.name, flag.actions, path); err != nil {
				return c, err
			}
		}
	}
	if len(c.perms) == 0 {
		return c, cli.Usagef("add --publish PATH, --subscribe PATH or --all 'TENANT/*'", "the token would allow nothing")
	}
	return c, nil
}

// allow adds the permissions of one flag. It refuses a path that would not match what it seems to.
func (c *tokenCommand) allow(flag string, actions []broker.Action, path string) error {
	const hint = "write a path as acme/shop/orders, 'acme/*/orders' or 'acme/*'"
	parts := strings.Split(path, "/")
	tenant := parts[0]
	complete := len(parts) == 3 || len(parts) == 2 && parts[1] == "*"
	hasInnerStar := func(part string) bool { return part != "*" && strings.Contains(part, "*") }
	switch {
	case !complete || slices.Contains(parts, "") || !utf8.ValidString(path):
		return cli.Usagef(hint, "--%s %q: want tenant/namespace/name", flag, path)
	case tenant == "*" || slices.ContainsFunc(parts, hasInnerStar):
		return cli.Usagef(hint, "--%s %q: a * stands only for a whole namespace or name", flag, path)
	case c.tenant != "" && tenant != c.tenant:
		return cli.Usagef("make a token for each tenant", "the paths name two tenants, %q and %q", c.tenant, tenant)
	}
	c.tenant = tenant
	for _, action := range actions {
		c.perms = append(c.perms, action.Permission(path))
		if register := registerFlag(action, parts); !slices.Contains(c.register, register) {
			c.register = append(c.register, register)
		}
	}
	return nil
}

// registerFlag returns the flag of brokerd that registers something for an action on a path. A * becomes the name
// that brokerd --dev uses.
func registerFlag(action broker.Action, path []string) string {
	names := []string{path[0], "default", "latency"}
	for i, part := range path {
		if part != "*" {
			names[i] = part
		}
	}
	flag := "--stream"
	if action == broker.ActionCacheRead || action == broker.ActionCacheWrite {
		flag = "--cache"
	}
	return phrase.Shell(flag, strings.Join(names, "/"))
}
