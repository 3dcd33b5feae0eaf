package options

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/display"
	"felix/internal/settings"
	"felix/internal/workload/omb"
)

// WorkloadFlags name a workload file of the OpenMessaging Benchmark, and scale it.
var WorkloadFlags = []string{"workload", "scale"}

// DeclareWorkload declares WorkloadFlags.
func (o *Options) DeclareWorkload(f *pflag.FlagSet) {
	f.StringVar(&o.workloadFile, "workload", "", "workload `FILE` of the OpenMessaging Benchmark; flags override it")
	f.StringVar(&o.scale, "scale", "", "multiply its rate and times by `X`, its backlog by X squared")
}

// ReadWorkload sets the flags of f for which the workload file stands, and o.Reading.
func (o *Options) ReadWorkload(f *pflag.FlagSet, search omb.Search) error {
	switch {
	case !f.Changed("workload") && f.Changed("scale"):
		return cli.Usagef("add --workload FILE, or set --rate and --duration", "--scale needs --workload")
	case !f.Changed("workload"):
		return nil
	}
	how := omb.Options{Search: search, Given: func(factor string) string {
		if flag := f.Lookup(omb.Level{Factor: factor}.Flag()); flag != nil && flag.Changed {
			return cmp.Or(flag.Value.String(), "false") // a switch that is off has no text
		}
		return ""
	}}
	var err error
	if f.Changed("scale") {
		if how.Scale, err = omb.ParseScale(o.scale); err != nil {
			return cli.Usagef("0.01 suits a small machine", "--scale %s: %w", o.scale, err)
		}
	}
	file, err := omb.Read(o.workloadFile)
	if err != nil {
		return usageError(err)
	}
	if o.Reading, err = file.Translate(how); err != nil {
		return usageError(err)
	}
	for _, l := range o.Reading.Levels() {
		flag := f.Lookup(l.Flag())
		if err := flag.Value.Set(l.Level); err != nil {
			return o.Blame(fmt.Errorf("--%s %s: %w", l.Flag(), l.Level, err))
		}
		flag.Changed = true
	}
	return nil
}

// Blame adds to an error of the case the key of the workload file that caused it, if one did.
func (o *Options) Blame(err error) error {
	if o.Reading == nil {
		return err
	}
	return usageError(o.Reading.Blame(err))
}

// usageError turns a *settings.Error into a *cli.UsageError, and leaves other errors as they are.
func usageError(err error) error {
	if inFile, ok := errors.AsType[*settings.Error](err); ok && !errors.As(err, new(*cli.UsageError)) {
		return cli.Usagef(inFile.Hint, "%w", err)
	}
	return err
}

// ExpandedArgs returns args, which f has parsed, in a form that gives the same case from any directory and after the workload
// file has changed.
func (o *Options) ExpandedArgs(f *pflag.FlagSet, args []string) []string {
	if o.Reading == nil && !f.Changed("payload-file") {
		return args
	}
	args = WithoutFlags(f, args, WorkloadFlags...)
	if o.Reading != nil {
		for _, l := range o.Reading.Levels() {
			args = append(args, "--"+l.Flag()+"="+l.Level)
		}
	}
	if f.Changed("payload-file") {
		args = append(WithoutFlags(f, args, "payload-file"), "--payload-file", o.Workload.PayloadFile.Arg())
	}
	return args
}

// SearchesCapacity reports whether the workload file asks for a search, and no flag has given it a load.
func (o *Options) SearchesCapacity() bool { return o.Reading != nil && o.Reading.Search }

// printReading prints how each key of the workload file was understood.
func (o *Options) printReading(w io.Writer) {
	if o.Reading == nil {
		return
	}
	const margin = "           "
	lines := []string{"workload   " + o.workloadFile}
	if o.scale != "" {
		lines[0] += ", at scale " + o.scale
	}
	for _, k := range o.Reading.Keys {
		key := strings.TrimSpace(k.Name + ": " + k.Value)
		lines = append(lines, fmt.Sprintf("%s%-33s -> %s", margin, key, k.Meaning()))
	}
	if o.Reading.Search {
		lines = append(lines, "search     as latencydemo capacity does it; the case below is one of its trials")
	}
	for _, line := range lines {
		fmt.Fprintln(w, strings.Join(display.Wrap(line, display.Columns, margin+"  "), "\n"))
	}
}
