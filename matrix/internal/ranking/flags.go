package ranking

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/experiment/ratesearch"
	"felix/internal/judge/absolute"
	"felix/internal/judge/gate"
	"felix/internal/judge/stat"
	"felix/internal/plan/deployment"
	"felix/internal/plan/omb"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
	"felix/matrix/internal/ab"
	"felix/matrix/internal/cmd"
)

// options holds the command line of matrix rank.
type options struct {
	ab.Options
	servers    []ab.ArmFlags
	set        []string // the values of --set
	settings   []setting
	limits     absolute.Limits
	byCapacity bool // see gate.Experiment.ByCapacity
}

const helpIntro = `matrix rank measures 2 to 12 servers or settings in turn with one workload, and ranks them.

  matrix rank nats redis mqtt                         three systems, which it starts
  matrix rank nats://HOST new=staging.yml kafka --payload 1KiB --fanout 3 --rate 1000
  matrix rank nats://A nats://B --limit 'p99 < 5ms'   by the highest rate that keeps the limit
  matrix rank jetstream --set system.prefetch=1,99    the levels of a setting, or of a variable:
  matrix rank --system NAME --serve 'COMMAND "$X"' --set env.X=a,b
  matrix rank --resume DIR

A server is a URL, a target file, or the name of a system to start. NAME= before it labels it.

`

const helpFooter = `
A server that is down, refuses the case or has faults comes last, with the reason.
exit codes: 0 ranked; 1 a server has failed, or too few trials; 2 usage; 3 beyond a --limit
`

// Help returns the help of matrix rank. It lists the rare flags only if all is set.
func Help(all bool) string {
	const common = "set payload batch rate fanout publishers workload duration limit trials within budget token tls-ca session resume dry-run"
	return helpIntro + cmd.FlagHelp(newFlags(&options{}), all, common) + helpFooter
}

// oneServerFlags describe a single server, so a ranking takes them only with --set.
var oneServerFlags = []string{"broker", "sub-broker", "broker-admin", "broker-pprof", "serve", "build", "serve-dir"}

// newFlags returns the flags of matrix rank. Most are those of matrix ab.
func newFlags(o *options) *pflag.FlagSet {
	ofAB := o.SharedFlags()
	f := o.NewFlagSet(gate.KindRank)
	f.StringArrayVar(&o.set, "set", nil, "rank the levels of a setting or env.NAME, as `KEY=A,B`; repeatable")
	f.Var(&o.limits, "limit", "as 'p99 < 5ms': who keeps it; without a load: rank by capacity")
	f.IntVar(&o.Pairs, "trials", 0, "trials of each server (default: until the ranks are clear)")
	f.Var(&o.Within, "within", "go on until each ratio to the best is known this closely, as 2%")
	f.DurationVar(&o.Budget, "budget", 0, "time for the whole ranking (default: as --dry-run says)")
	f.DurationVar(&o.Cooldown, "cooldown", 100*time.Millisecond, "pause before each trial (in turns or storing nothing: if given)")
	f.StringVar(&o.Resume, "resume", "", "continue the session in this `DIR`; recorded rounds are kept")
	f.StringVar(&o.Markdown, "markdown", "", "append the ranking as Markdown to this `FILE`")
	f.BoolVarP(&o.Verbose, "verbose", "v", false, "print all details of the ranking")
	borrowed := strings.Fields("system label bin timeout seed session session-file results no-report no-wait dry-run")
	for _, name := range append(borrowed, deployment.FlagNames()...) {
		f.AddFlag(ofAB.Lookup(name))
	}
	o.DefineCaseFlags(f)
	return f
}

// parse parses the command line of matrix rank.
func parse(args []string) (*options, error) {
	o := &options{}
	if err := o.Parse(newFlags(o), args); err != nil {
		return nil, err
	}
	if err := cmp.Or(o.readServers(), o.readSettings()); err != nil {
		return nil, err
	}
	if o.Resume != "" {
		o.TakeCommands()
		allowed := slices.Concat(ab.ResumeFlags, deployment.FlagNames(), []string{"set"})
		if name := cmd.FirstDisallowedFlag(o.Flags, allowed); name != "" {
			return nil, cmd.KeepsSettings(name)
		}
		return o, nil
	}
	if err := cmp.Or(o.checkOneServerFlags(len(o.set) > 0), o.checkLoginFlags()); err != nil {
		return nil, err
	}
	if len(o.set) > 0 {
		if err := o.combineLevels(); err != nil {
			return nil, err
		}
	} else if n := len(o.servers); n < minServers || n > maxServers {
		return nil, cli.Usagef("write it as matrix rank nats://HOST redis://HOST, or rank the settings of one server with --set",
			"want %d to %d servers, not %s", minServers, maxServers, phrase.Count(n, "argument"))
	}
	if err := o.ReadCase(omb.SearchByTrials); err != nil {
		return nil, err
	}
	return o, o.chooseMeasure()
}

// checkOneServerFlags rejects oneServerFlags, unless the ranking is one of levels and they are all that describes its server.
func (o *options) checkOneServerFlags(ofLevels bool) error {
	switch i := slices.IndexFunc(oneServerFlags, o.Flags.Changed); {
	case i < 0 || ofLevels && len(o.servers) == 0:
		return nil
	case ofLevels:
		return cli.Usagef("leave the argument out, and name the system with --system", "--%s and an argument both describe the server", oneServerFlags[i])
	default:
		return cli.Usagef("give each server as an argument: a URL, or a target file, which may have the key "+oneServerFlags[i],
			"--%s describes one server, but a ranking without --set has several", oneServerFlags[i])
	}
}

// loadFlags choose the load of a case, which leaves no rate to search.
var loadFlags = []string{"rate", "ramp", "load", "inflight", "burst", "tenants", "overload"}

// chooseMeasure decides whether the ranking is by capacity. If so, it gives the case the first rate of the search.
func (o *options) chooseMeasure() error {
	fileAsks := o.Reading != nil && o.Reading.Search
	if fileAsks && len(o.limits) == 0 {
		if err := o.limits.Set(ratesearch.WorkloadObjective); err != nil {
			return err
		}
	}
	searchable := func(l absolute.Limit) bool { _, ok := ratesearch.ObjectiveOf(l); return ok }
	o.byCapacity = fileAsks || slices.ContainsFunc(o.limits, searchable) && !slices.ContainsFunc(loadFlags, o.Flags.Changed)
	switch {
	case !o.byCapacity:
		return nil
	case o.Within > 0:
		return cli.Usagef("add --rate or --load, or leave --within out", "--within cannot be used in a ranking by capacity")
	case len(o.limits) > 1 || !searchable(o.limits[0]):
		return cli.Usagef("give one limit on a percentile, or add --rate to judge these at that rate",
			"--limit %s: a ranking by capacity takes one limit, as 'p99 < 5ms'", &o.limits)
	case o.Flags.Changed("trials"):
		return cli.Usagef("give the searches more or less time with --budget", "--trials cannot be used in a ranking by capacity")
	}
	if no := workload.Refuses(&o.Case, workload.UseSearch); no != nil {
		return cli.Usagef(no.Hint, "%s", no.Text)
	}
	objective, _ := ratesearch.ObjectiveOf(o.limits[0])
	first, _ := objective.Rates(&o.Case)
	// --overload keeps a trial valid when its rate is too high.
	return cmp.Or(o.Flags.Set("rate", strconv.FormatFloat(first, 'f', -1, 64)), o.Flags.Set("overload", "true"))
}

// looksOfRanking returns the number of rounds of --trials, or nil if the ranking may end after any.
func (o *options) looksOfRanking() ([]int, error) {
	switch {
	case !o.Flags.Changed("trials"):
		return nil, nil
	case o.Within > 0:
		return nil, cli.Usagef("leave one of them out; --budget limits the time", "--within cannot be used with --trials")
	case o.Pairs < stat.FewestPairs || o.Pairs > store.MaxTrials:
		return nil, cli.Usagef("leave it out; a shorter --duration or --total makes the ranking quicker",
			"--trials %d: want %d to %d, to tell %d servers apart", o.Pairs, stat.FewestPairs, store.MaxTrials, len(o.servers))
	}
	return []int{o.Pairs}, nil
}
