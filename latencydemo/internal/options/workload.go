package options

import (
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/plan/omb"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/runplan"
)

// ReadWorkload sets the flags of f for which the workload file stands, and o.Reading.
func (o *Options) ReadWorkload(f *pflag.FlagSet, search omb.Search) (err error) {
	o.Reading, err = caseflags.ReadWorkload(f, search)
	return err
}

// gives reports whether a flag sets the factor of o.Workload. With --against, --transport is that of the probe.
func (o *Options) gives(factor string) bool {
	ofProbe := factor == "transport" && o.Against != workload.ProbeNone
	return !ofProbe && !o.leftOut.Touches(factor) && o.Flags.Changed(strings.ReplaceAll(factor, "_", "-"))
}

// CheckGiven refuses a flag that does not apply to o.Workload, even if it has its default value.
func (o *Options) CheckGiven() error {
	if _, err := o.Workload.ResolveGiven(o.gives); err != nil {
		return o.Blame(cli.Usagef(runplan.FlagsHint, "%w", err))
	}
	return nil
}

// Blame adds to an error of the case the key of the workload file that caused it, if one did.
func (o *Options) Blame(err error) error { return caseflags.Blame(o.Reading, err) }

// ExpandedArgs returns args, which f has parsed, in a form that gives the same case from any directory and after the workload
// file has changed.
func (o *Options) ExpandedArgs(f *pflag.FlagSet, args []string) []string {
	if o.Reading == nil && !f.Changed("payload-file") {
		return args
	}
	args = WithoutFlags(f, args, caseflags.WorkloadFlags...)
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
