package capacity

import (
	"io"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/experiment/ratesearch"
	"felix/internal/plan/omb"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/options"
)

// minWorkloadBudget leaves a search enough trials, however small the scale.
const minWorkloadBudget = time.Minute

// readWorkload applies the workload file, if there is one, and sets s.command.
func (s *capacitySearch) readWorkload(f *pflag.FlagSet, args []string) error {
	if err := s.options.ReadWorkload(f, omb.SearchAlways); err != nil {
		return err
	}
	s.command = s.options.ExpandedArgs(f, args)
	if s.options.Reading == nil {
		return nil
	}
	budget := max(minWorkloadBudget, s.options.Reading.Budget)
	for _, flag := range [][2]string{{"limit", ratesearch.WorkloadObjective}, {"budget", budget.String()}} {
		if name, value := flag[0], flag[1]; !f.Changed(name) {
			s.command = append(s.command, "--"+name, value)
			if err := f.Set(name, value); err != nil {
				return err
			}
		}
	}
	return nil
}

// RunWorkload runs the search that the workload file of a plain latencydemo command asks for, and returns the exit code.
func RunWorkload(stop cli.Stops, o *options.Options, stdout, stderr io.Writer) int {
	// The search takes one limit. Several are passed on as one value, so that it refuses them and does not use the last.
	passedAs := map[string]string{"duration": "budget", "limit": "limit"}
	known := (&capacitySearch{options: &options.Options{}}).newFlags()
	args := o.Args
	var err error
	o.Flags.Visit(func(given *pflag.Flag) {
		if name, ok := passedAs[given.Name]; ok {
			args = append(options.WithoutFlags(o.Flags, args, given.Name), "--"+name+"="+given.Value.String())
		} else if known.Lookup(given.Name) == nil {
			err = cli.Usagef("leave it out, or override the file with --rate or --load saturate",
				"--%s cannot be used with producerRate 0, which asks for a search for the capacity", given.Name)
		}
	})
	if err != nil {
		return exit.Fail(stderr, err)
	}
	return Run(stop, args, stdout, stderr)
}
