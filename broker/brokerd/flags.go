package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"felix/broker/service"
	"felix/internal/cli"
	"felix/internal/settings"
)

const usage = `Usage: brokerd [flags]

Runs a Felix broker until SIGTERM or SIGINT. On SIGHUP it reads its certificate, key and
JWKS files again. Settings come from the defaults, the YAML file, FELIX_* variables and
flags. A later one of these overrides an earlier one.

Without --stream, --dev registers the stream ` + service.DefaultDevStream + `.

`

// command is brokerd's parsed command line.
type command struct {
	service.Request               // the broker's settings
	help            string        // help text to print instead of running; "" if --help is not set
	version         bool          // print the version instead of running
	timerSlack      time.Duration // how late the kernel may fire timers; 0 leaves the slack unchanged
}

// maxTimerSlack is the upper limit for --timer-slack, which can delay every timer in the broker.
const maxTimerSlack = 100 * time.Millisecond

// parse parses the command-line arguments. Every error is a *cli.UsageError, built by cli.Usagef(hint,
// format, args...), where hint tells the user how to fix the mistake.
func parse(args []string) (c command, err error) {
	r := &c.Request
	fs := pflag.NewFlagSet("brokerd", pflag.ContinueOnError)
	fs.SortFlags = false
	fs.Usage = func() {} // run prints the error and its hint
	fs.StringVar(&r.Dev, "dev", "", "write a certificate, key and token to `DIR`; print how to measure")
	fs.StringArrayVar(&r.Streams, "stream", nil, "register the stream `T/N/S` (tenant/namespace/stream); repeatable")
	fs.StringArrayVar(&r.Caches, "cache", nil, "register the cache `T/N/C` (tenant/namespace/cache); repeatable")
	fs.StringVar(&r.Config, "config", "", "read settings from this YAML `FILE` (default: $FELIX_BROKER_CONFIG)")
	fs.StringArrayVar(&r.Sets, "set", nil, "change a setting, as `KEY=VALUE`; repeatable")
	fs.StringVar(&r.QUICBind, "quic-bind", "", "listen on `HOST:PORT` (UDP); port 0: any free port")
	fs.StringVar(&r.MetricsBind, "metrics-bind", "", "serve the admin pages on `HOST:PORT`, a loopback address")
	fs.DurationVar(&c.timerSlack, "timer-slack", 0, "let the kernel wake threads up to this much later, as `2ms` (Linux)")
	fs.BoolVar(&c.version, "version", false, "print the version of this build as JSON")
	err = fs.Parse(args)
	switch {
	case errors.Is(err, pflag.ErrHelp):
		c.help = usage + fs.FlagUsages()
		return c, nil
	case err != nil:
		return c, cli.Usagef(flagHint(fs, err), "%s", oneLine(err))
	case fs.NArg() > 0:
		return c, cli.Usagef("give flags only, which start with --; brokerd --help lists them",
			"unexpected argument %q", fs.Arg(0))
	}
	for _, f := range []string{"dev", "config", "quic-bind", "metrics-bind"} { // single-valued string flags
		if fs.Changed(f) && fs.Lookup(f).Value.String() == "" {
			return c, cli.Usagef("give a value, or leave the flag out", "--%s is empty", f)
		}
	}
	if c.timerSlack < 0 || c.timerSlack > maxTimerSlack {
		return c, cli.Usagef("use 2ms for more throughput, or leave --timer-slack out",
			"--timer-slack %v: want 0 to %v", c.timerSlack, maxTimerSlack)
	}
	for _, scope := range slices.Concat(r.Streams, r.Caches) {
		if scope == "" {
			return c, cli.Usagef("write a name as t1/default/latency", "--stream or --cache is empty")
		}
	}
	return c, nil
}

// oneLine returns the text of err on a single line. The text may quote an argument with line breaks.
func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

// flagHint returns a hint for an error of the flag parser: the flag that the user probably meant,
// or how to list all flags.
func flagHint(fs *pflag.FlagSet, err error) string {
	var unknown *pflag.NotExistError
	if errors.As(err, &unknown) {
		var names []string
		fs.VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
		if closest := settings.Nearest(unknown.GetSpecifiedName(), names); closest != "" {
			return fmt.Sprintf("did you mean --%s?", closest)
		}
	}
	return "brokerd --help lists the flags"
}
