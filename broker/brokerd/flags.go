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
)

const usage = `Usage: brokerd [flags]
       brokerd token [flags]   make keys and tokens; see brokerd token --help

Runs a Felix broker until SIGTERM or SIGINT. On SIGHUP it reads its certificate, key and
JWKS files again. Settings come from the defaults, the YAML file, FELIX_* variables and
flags. A later one of these overrides an earlier one.

Without --stream, --dev registers the stream ` + service.DefaultDevStream + `.

`

// helpHint is the hint for a mistake that has no more specific one.
const helpHint = "brokerd --help lists the flags"

// command is brokerd's parsed command line.
type command struct {
	service.Request               // the broker's settings
	help            string        // help text to print instead of running; "" if --help is not set
	version         bool          // print the version instead of running
	timerSlack      time.Duration // how late the kernel may fire timers; 0 leaves the slack unchanged
}

// maxTimerSlack is the upper limit for --timer-slack, which can delay every timer in the broker.
const maxTimerSlack = 100 * time.Millisecond

// parse parses and validates the command-line arguments. Every error is a *cli.UsageError, whose
// hint tells the user how to fix the mistake.
func parse(args []string) (command, error) {
	var c command
	fs := newFlagSet(&c)
	err := cli.ParseFlags(fs, args, helpHint)
	if errors.Is(err, pflag.ErrHelp) {
		c.help = usage + cli.FlagHelp(fs)
		return c, nil
	}
	if wrong, ok := errors.AsType[*cli.UsageError](err); ok {
		return c, cli.Usagef(wrong.Hint, "%s", oneLine(err))
	}
	return c, validate(c, fs)
}

// newFlagSet returns brokerd's flags, which store their values in c. In a help text, pflag shows
// the word in backquotes as the flag's argument.
func newFlagSet(c *command) *pflag.FlagSet {
	fs := cli.NewFlagSet("brokerd")
	fs.StringVar(&c.Dev, "dev", "",
		"write a certificate, key and token to `DIR`; print how to measure")
	fs.StringArrayVar(&c.Streams, "stream", nil,
		"register the stream `T/N/S` (tenant/namespace/stream); repeatable")
	fs.StringArrayVar(&c.Caches, "cache", nil,
		"register the cache `T/N/C` (tenant/namespace/cache); repeatable")
	fs.StringVar(&c.Config, "config", "",
		"read settings from this YAML `FILE` (default: $FELIX_BROKER_CONFIG)")
	fs.StringArrayVar(&c.Sets, "set", nil,
		"change a setting, as `KEY=VALUE`; repeatable")
	fs.StringVar(&c.QUICBind, "quic-bind", "",
		"listen on `HOST:PORT` (UDP); port 0: any free port")
	fs.StringVar(&c.MetricsBind, "metrics-bind", "",
		"serve the admin pages on `HOST:PORT`, a loopback address")
	fs.DurationVar(&c.timerSlack, "timer-slack", 0,
		"let the kernel wake threads up to this much later, as `2ms` (Linux)")
	fs.BoolVar(&c.version, "version", false,
		"print the version of this build as JSON")
	return fs
}

// validate returns the first mistake in c, which fs has parsed.
func validate(c command, fs *pflag.FlagSet) error {
	if fs.NArg() > 0 {
		return &cli.UsageError{
			Err:  fmt.Errorf("unexpected argument %q", fs.Arg(0)),
			Hint: "give flags only, which start with --; brokerd --help lists them",
		}
	}
	// service.Request treats an empty string as not given, so it would silently ignore these flags.
	for _, name := range []string{"dev", "config", "quic-bind", "metrics-bind"} {
		if fs.Changed(name) && fs.Lookup(name).Value.String() == "" {
			return &cli.UsageError{
				Err:  fmt.Errorf("--%s is empty", name),
				Hint: "give a value, or leave the flag out",
			}
		}
	}
	if c.timerSlack < 0 || c.timerSlack > maxTimerSlack {
		return &cli.UsageError{
			Err:  fmt.Errorf("--timer-slack %v: want 0 to %v", c.timerSlack, maxTimerSlack),
			Hint: "use 2ms for more throughput, or leave --timer-slack out",
		}
	}
	if slices.Contains(c.Streams, "") || slices.Contains(c.Caches, "") {
		return &cli.UsageError{
			Err:  errors.New("--stream or --cache is empty"),
			Hint: "write a name as t1/default/latency",
		}
	}
	return nil
}

// oneLine returns the text of err on a single line. The text may quote an argument with line breaks.
func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }
