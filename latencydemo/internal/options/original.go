package options

import (
	"errors"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/small/quantity"
)

// This file knows the flags of the original Felix's latency-demo, for those who type its commands.

// declareOriginalFlags declares those that have an equivalent in f, as hidden flags that set it.
func declareOriginalFlags(f *pflag.FlagSet) {
	set := func(name, value string) error { return errors.Unwrap(f.Set(name, value)) } // pflag's own text would name our flag
	f.BoolFunc("binary", "--encoding binary", func(text string) error {
		binary, err := quantity.ParseBool(text)
		switch {
		case err != nil:
			return err
		case binary:
			return set("encoding", workload.EncodingBinary.String())
		}
		return set("encoding", workload.EncodingJSON.String())
	})
	f.Func("log-capacity", "--broker-set log_capacity=N", func(n string) error { return set("broker-set", "log_capacity="+n) })
	f.Func("pub-stream-count", "--streams N", func(n string) error { return set("streams", n) })
	for _, name := range []string{"binary", "log-capacity", "pub-stream-count"} {
		f.Lookup(name).Hidden = true
	}
}

// refusedFlags are those that have no equivalent.
var refusedFlags = map[string]struct{ why, hint string }{
	"all":                      {"latencydemo measures one case", "matrix run --grid quick measures several, each in fresh processes"},
	"all-features":             {"it is a flag of cargo", "leave it out: every build has all features"},
	"release":                  {"it is a flag of cargo", "leave it out: Go always optimizes"},
	"sub-shared-thread":        {"Go chooses the thread of each subscriber", "with --procs 1, all clients take turns on one CPU"},
	"sub-delivery-shaping-off": {"each limit of a delivery is a setting", "the nearest is --broker-set event_batch_max_delay_us=0"},
}

// explainRefused adds the reason to an error that is about one of the refusedFlags. It returns any other err as it is.
func explainRefused(err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name := unknown.GetSpecifiedName()
		if refusal, ok := refusedFlags[name]; ok {
			return cli.Usagef(refusal.hint, "--%s is not supported: %s", name, refusal.why)
		}
	}
	return err
}
