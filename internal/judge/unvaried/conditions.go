package unvaried

import (
	"slices"
	"strconv"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Condition is something about a trial that moves its figures, and that can change without being asked for.
type Condition uint8

const (
	ServerThreads Condition = iota // those that could run at once, for most of the measurement
	ThreadSwitch                   // a good part of the measurement had another number of them
	ClientThreads
	Load
	ServerCPUs // how many the process is bound to
	ClientCPUs
	TimerSlack // of the server
	IdleCPUs
	conditionCount
)

// level is the value of a Condition in one trial.
type level int32

const (
	unknown level = -1
	no      level = 0
	yes     level = 1
)

// wording has the name of each Condition, the words for its levels, and the flag that sets it.
var wording = [conditionCount]struct {
	name string
	text func(level) string
	flag string
}{
	ServerThreads: {"server threads", number, "--procs"},
	ThreadSwitch:  {"thread switching", either("a switch while measuring", "no switch"), "--procs"},
	ClientThreads: {"client threads", number, "--procs"},
	Load:          {"kinds of load", func(l level) string { return workload.Load(l).String() }, "--load"},
	ServerCPUs:    {"CPUs", number, "--cpus"},
	ClientCPUs:    {"CPUs of the clients", number, "--cpus"},
	TimerSlack:    {"timer slack", slackText, "--timer-slack"},
	IdleCPUs:      {"idle CPUs", either("kept awake", "left to halt"), "--awake"},
}

func (c Condition) String() string { return wording[c].name }

func number(l level) string { return strconv.Itoa(int(l)) }

func either(ifYes, ifNo string) func(level) string {
	return func(l level) string { return phrase.Either(l == yes, ifYes, ifNo) }
}

func slackText(l level) string {
	return phrase.Either(l == no, "its own", workload.TimerSlack(time.Duration(l)).String())
}

// Conditions are those of one trial.
type Conditions struct {
	levels [conditionCount]level

	chose      bool  // the server has adapted its threads to the load
	allThreads level // the most that it could choose
}

// Of reads the conditions of a trial from its record.
func Of(r *runrecord.Record) Conditions {
	server, clients := r.Server(), clientsOf(r)
	c := Conditions{chose: server.Threads != nil, levels: [conditionCount]level{
		ServerThreads: count(optional.OrZero(server.GOMAXPROCS)),
		ClientThreads: count(optional.OrZero(clients.GOMAXPROCS)),
		Load:          level(r.Case.Load),
		ServerCPUs:    cpusOf(server),
		ClientCPUs:    cpusOf(clients),
		IdleCPUs:      yesIf(optional.OrZero(r.Host.AwakeBy) != ""),
	}}
	c.allThreads = c.levels[ServerThreads]
	if workload.StartsServer(&r.Case.Case) {
		c.levels[TimerSlack] = level(r.Case.TimerSlack)
	}
	const goodPart = 0.1
	switch onAll := server.Threads.ShareOnAll(); {
	case server.GOMAXPROCS == nil:
		c.levels[ThreadSwitch] = unknown
	case optional.Finite(onAll) && *server.GOMAXPROCS > 1:
		c.levels[ThreadSwitch] = yesIf(min(onAll, 1-onAll) >= goodPart)
		if onAll < 1-onAll {
			c.levels[ServerThreads] = 1
		}
	}
	return c
}

// clientsOf returns the process that has the subscribers, or else the publishers. All its values are unknown if there is none.
func clientsOf(r *runrecord.Record) *runrecord.Process {
	for _, name := range []string{"clients", "subscriber", "publisher", "all"} {
		if i := slices.IndexFunc(r.Processes, func(p runrecord.Process) bool { return p.Name == name }); i >= 0 {
			return &r.Processes[i]
		}
	}
	return &runrecord.Process{}
}

func cpusOf(p *runrecord.Process) level { return count(len(workload.CPUsIn(optional.OrZero(p.CPUs)))) }

func count(n int) level {
	if n == 0 {
		return unknown
	}
	return level(n)
}

func yesIf(holds bool) level {
	if holds {
		return yes
	}
	return no
}

// ThreadsText returns the server's threads for a table, or "" if they are unknown. That is "1", or "1-2" if there were several
// numbers. Of a server that does not tell them, it gives the CPUs that it could use, as "<=2".
func (s Side) ThreadsText() string {
	var inUse []level
	for _, t := range s.Trials {
		if n := t.levels[ServerThreads]; n != unknown {
			inUse = append(inUse, n)
		}
		if t.levels[ThreadSwitch] == yes {
			inUse = append(inUse, 1, t.allThreads)
		}
	}
	switch cpus := s.tally(ServerCPUs); {
	case len(inUse) > 0 && slices.Min(inUse) < slices.Max(inUse):
		return number(slices.Min(inUse)) + "-" + number(slices.Max(inUse))
	case len(inUse) > 0:
		return number(inUse[0])
	case len(cpus) > 0:
		return "<=" + number(slices.Max(cpus.levels()))
	}
	return ""
}

// ThreadsLegend explains a column of Side.ThreadsText.
const ThreadsLegend = "those of the server that could run at once"
