package main

import (
	"errors"
	"path/filepath"

	"github.com/spf13/pflag"

	"felix/internal/cli"
)

// calibrateHelp is the format of `latencydemo calibrate --help`. Its argument is the list of flags.
const calibrateHelp = "latencydemo calibrate measures systems whose behaviour is known. " +
	`It tells how far you can trust the bench on
this machine. It takes about 15 s.

%s
exit codes: 0 every check passed; 1 a check failed, or the calibration was interrupted; 2 usage
`

// newFlags declares the flags of `latencydemo calibrate`, which store their values in c.
func (c *calibration) newFlags() *pflag.FlagSet {
	o := c.options
	f := newSilentFlagSet("latencydemo calibrate")
	f.StringVar(&o.jsonOut, "json", "",
		"append the result, one JSON line, to `FILE`; without FILE, print it on stdout")
	f.Lookup("json").NoOptDefVal = stdoutPath
	f.StringVar(&c.outFile, "out", "", "write the result, as JSON, to `FILE`")
	f.BoolVarP(&o.verbose, "verbose", "v", false, "print every check")
	f.BoolVar(&o.noWait, "no-wait", false, "fail if another measurement is running, instead of waiting for it")
	f.DurationVar(&o.sizes.Canary.Delay, "canary-delay", 0,
		"falsify the stamps by this time, to test the calibration")
	f.Lookup("canary-delay").Hidden = true
	return f
}

// parseFlags parses args with f, which comes from c.newFlags. The error is pflag.ErrHelp or a
// *cli.UsageError.
func (c *calibration) parseFlags(f *pflag.FlagSet, args []string) error {
	const hint = "latencydemo calibrate --help lists the flags"
	err := f.Parse(args)
	if errors.Is(err, pflag.ErrHelp) {
		return err
	}
	if err != nil {
		return cli.Usagef(hint, "%w", err)
	}

	// pflag takes an optional value only after "=", so "--json FILE" leaves FILE as an argument.
	if c.options.jsonToStdout() && f.NArg() == 1 {
		c.options.jsonOut = f.Arg(0)
	} else if f.NArg() > 0 {
		return cli.Usagef(hint, "unexpected argument %q", f.Arg(0))
	}
	if c.outFile != "" {
		c.options.outDir = filepath.Dir(c.outFile)
		c.outFile = filepath.Base(c.outFile)
	}
	return nil
}
