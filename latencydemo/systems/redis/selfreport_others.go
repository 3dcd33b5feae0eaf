package redis

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"felix/latencydemo/driver"
)

// The commands that the benchmark sends during a load. The server counts by command and not by client, so what others do with
// these is not seen. Before Redis 7, it counts all subcommands together.
var (
	questionCommands = []string{
		"auth", "hello", "ping", "select", "info", "type", "slowlog", "slowlog|get", "client", "client|list", "config", "config|get",
		"cluster", "cluster|nodes", "pubsub", "pubsub|channels", "pubsub|numpat", "pubsub|numsub",
	}
	channelCommands = []string{"publish", "subscribe", "psubscribe"}
	streamCommands  = []string{
		"xadd", "xread", "xreadgroup", "xack", "xrange", "xlen", "xpending", "xtrim",
		"xinfo", "xinfo|stream", "xinfo|groups", "xgroup", "xgroup|create", "xgroup|destroy",
	}
)

// scriptCommands run other commands, whose time the server counts twice: under their own names, and as that of the script.
var scriptCommands = []string{"eval", "eval_ro", "evalsha", "evalsha_ro", "fcall", "fcall_ro"}

// commandName matches the names of the server's own commands and those of modules, such as "JSON.GET".
var commandName = regexp.MustCompile(`^[\w.|-]{1,64}$`)

// isOfOthers leaves EXEC out, because the commands of a transaction count under their own names.
func isOfOthers(name string, own []string) bool { return name != "exec" && !slices.Contains(own, name) }

// asTyped turns "config|set" into "CONFIG SET".
func asTyped(name string) string { return strings.ToUpper(strings.ReplaceAll(name, "|", " ")) }

// othersWork adds up what a server has done for other clients since its first answer.
type othersWork struct {
	previous commandTotals
	sums     map[string]driver.CommandTotal // by names as typed
}

// add takes the server's next statistics, and returns SelfReport.Others.
func (w *othersWork) add(totals commandTotals, own []string) map[string]driver.CommandTotal {
	if len(totals) == 0 {
		return nil
	}
	if w.sums == nil {
		w.previous, w.sums = totals, map[string]driver.CommandTotal{}
	}
	for name, step := range totals.since(w.previous).ofOthers(own) {
		sum := w.sums[asTyped(name)]
		w.sums[asTyped(name)] = driver.CommandTotal{Calls: sum.Calls + step.Calls, Time: sum.Time + step.Time}
	}
	w.previous = totals
	return maps.Clone(w.sums)
}

// since returns what has been added. If somebody has reset the statistics, that is all that they have.
func (totals commandTotals) since(before commandTotals) commandTotals {
	for name, earlier := range before {
		if totals[name].Calls < earlier.Calls || totals[name].Time < earlier.Time {
			return totals
		}
	}
	steps := commandTotals{}
	for name, total := range totals {
		steps[name] = driver.CommandTotal{Calls: total.Calls - before[name].Calls, Time: total.Time - before[name].Time}
	}
	return steps
}

// ofOthers returns either the scripts of other clients or their other commands, whichever took longer. So no time counts twice.
func (totals commandTotals) ofOthers(own []string) commandTotals {
	scripts, plain := commandTotals{}, commandTotals{}
	for name, total := range totals {
		switch {
		case total.Calls == 0 || !isOfOthers(name, own):
		case slices.Contains(scriptCommands, name):
			scripts[name] = total
		default:
			plain[name] = total
		}
	}
	if scripts.time() > plain.time() {
		return scripts
	}
	return plain
}

func (totals commandTotals) time() (sum time.Duration) {
	for _, total := range totals {
		sum += total.Time
	}
	return sum
}
