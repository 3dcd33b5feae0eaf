package workload

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/machine/sched"
	"felix/internal/plan/levels"
	"felix/internal/small/enum"
	"felix/internal/small/quantity"
)

// CPUs pins the participants of a benchmark run to processors. It is the value of a flag:
//
//	--cpus broker=0,pub=1,sub=2-3,6
//
// A role that is not listed may run on any processor.
type CPUs string

// CPUsApart pins the broker and the clients to two cores, if possible to fast ones of one
// package. Case.Resolve replaces it with the processor numbers, or with "" if only one
// processor is available or the affinity is unknown.
const CPUsApart CPUs = "apart"

// CPUsSeveral is like CPUsApart, but gives the broker several processors, as sched.Divide chooses them.
const CPUsSeveral CPUs = "several"

// namedCPUs has the values of CPUs whose numbers depend on the machine.
var namedCPUs = map[CPUs]func() CPUs{CPUsApart: pinBrokerApart, CPUsSeveral: pinBrokerToSeveral}

// IsNamed reports whether c is a word that Case.Resolve replaces with numbers.
func (c CPUs) IsNamed() bool { return namedCPUs[c] != nil }

// numbered returns what c means on this machine.
func (c CPUs) numbered() CPUs {
	if c.IsNamed() {
		return namedCPUs[c]()
	}
	return c
}

// Role is a participant in a benchmark run that can be pinned to its own processors.
type Role string

// The roles, as spelled in CPUs.
const (
	RoleBroker     Role = "broker" // or the relay that stands in for it
	RolePublisher  Role = "pub"
	RoleSubscriber Role = "sub"
)

var roles = []Role{RoleBroker, RolePublisher, RoleSubscriber}

func (c CPUs) String() string { return string(c) }

// Set parses "apart", "several" or comma-separated ROLE=LIST pairs, where LIST is a comma-separated list of
// numbers and ranges. The result is normalised, so equivalent inputs give equal values.
func (c *CPUs) Set(s string) error {
	for name := range namedCPUs {
		if levels.IsWord(s, string(name)) {
			*c = name
			return nil
		}
	}
	sets, err := parseCPUs(s)
	if err != nil {
		return err
	}
	*c = formatRoles(sets)
	return nil
}

// Type returns the format, for the flag's help.
func (c CPUs) Type() string { return "role=list,…" }

// Of returns the processors of a role in ascending order, or nil if the role is not pinned.
func (c CPUs) Of(r Role) []int {
	sets, _ := parseCPUs(string(c)) // Resolve has already reported an error
	return sets[r]
}

// BrokerIsAlone reports whether the broker is pinned to processors on which no client may run.
func (c CPUs) BrokerIsAlone() bool {
	broker := c.Of(RoleBroker)
	keepsOff := func(r Role) bool {
		cpus := c.Of(r)
		return cpus != nil && !slices.ContainsFunc(cpus, func(cpu int) bool { return slices.Contains(broker, cpu) })
	}
	return broker != nil && keepsOff(RolePublisher) && keepsOff(RoleSubscriber)
}

// InUse returns those of the allowed processors on which a role may run.
func (c CPUs) InUse(allowed []int) []int {
	pinned := [][]int{c.Of(RolePublisher), c.Of(RoleSubscriber), c.Of(RoleBroker)}
	unused := func(cpu int) bool {
		return !slices.ContainsFunc(pinned, func(cpus []int) bool { return cpus == nil || slices.Contains(cpus, cpu) })
	}
	if used := slices.DeleteFunc(slices.Clone(allowed), unused); len(used) > 0 {
		return used
	}
	return allowed
}

// Without returns c with the entry for one role removed.
func (c CPUs) Without(omitted Role) CPUs {
	sets, _ := parseCPUs(string(c.numbered())) // Resolve has already reported an error
	delete(sets, omitted)
	return formatRoles(sets)
}

// formatRoles is the inverse of parseCPUs.
func formatRoles(sets map[Role][]int) CPUs {
	var words []string
	for _, r := range roles {
		if set := sets[r]; len(set) > 0 {
			words = append(words, string(r)+"="+FormatCPUs(set))
		}
	}
	return CPUs(strings.Join(words, ","))
}

// parseCPUs returns the sorted processors of each role.
//
// Commas separate both the roles and the ranges of one role. So a word with "=" starts a role, and
// a word without it continues that role: "sub=2-3,6" gives sub the processors 2, 3 and 6.
func parseCPUs(s string) (map[Role][]int, error) {
	sets := map[Role][]int{}
	if s == "" {
		return sets, nil
	}
	var role Role
	for word := range strings.SplitSeq(s, ",") {
		rangeText := word
		if name, rest, startsRole := strings.Cut(word, "="); startsRole {
			role = Role(enum.Fold(name))
			rangeText = rest
			if !slices.Contains(roles, role) {
				return nil, fmt.Errorf("%q: want one of broker, pub, sub before the =", name)
			}
			if sets[role] != nil {
				return nil, fmt.Errorf("%s is given twice", role)
			}
		}
		if role == "" {
			return nil, fmt.Errorf("%q: want role=list, as broker=0,pub=1,sub=0-1", s)
		}
		low, high, err := parseRange(rangeText)
		if err != nil {
			return nil, fmt.Errorf("%s=%s: %w", role, rangeText, err)
		}
		for cpu := low; cpu <= high; cpu++ {
			sets[role] = append(sets[role], cpu)
		}
	}
	for r, set := range sets {
		slices.Sort(set)
		sets[r] = slices.Compact(set)
	}
	return sets, nil
}

// parseRange parses "2-3", or a single number. Both bounds are inclusive.
func parseRange(s string) (low, high int, err error) {
	const maxCPU = 1023
	first, last, isRange := levels.CutTrimmed(s, "-")
	if !isRange {
		last = first
	}
	low, errLow := strconv.Atoi(first)
	high, errHigh := strconv.Atoi(last)
	inRange := 0 <= low && low <= high && high <= maxCPU
	if errLow != nil || errHigh != nil || !inRange {
		return 0, 0, fmt.Errorf("want processors of 0 to %d, as 0, 2-3 or 0,2", maxCPU)
	}
	return low, high, nil
}

// FormatCPUs formats a sorted list of processors with ranges, such as "0,2-3".
func FormatCPUs(set []int) string {
	var words []string
	for start := 0; start < len(set); {
		end := start // index of the last processor in this run of consecutive numbers
		for end+1 < len(set) && set[end+1] == set[end]+1 {
			end++
		}
		word := strconv.Itoa(set[start])
		if end > start {
			word += "-" + strconv.Itoa(set[end])
		}
		words = append(words, word)
		start = end + 1
	}
	return strings.Join(words, ",")
}

// CPUsIn is the inverse of FormatCPUs. It returns nil for any other text.
func CPUsIn(list string) []int { return CPUs(string(RoleBroker) + "=" + list).Of(RoleBroker) }

// Procs is the GOMAXPROCS of every process of a benchmark run. A server is also bound to as many processors, since that limits it
// in any language.
//
// 0 means auto: the number of processors that Case.CPUs assigns to the process or, if CPUs is not
// set, an equal share of the machine's processors. A server chooses for itself, unless the load FollowsFelix.
type Procs int

const maxProcs = 1024

func (p Procs) String() string {
	if p == 0 {
		return "auto"
	}
	return strconv.Itoa(int(p))
}

// Set parses "auto" or a number.
func (p *Procs) Set(s string) error {
	if levels.IsWord(s, "auto") {
		*p = 0
		return nil
	}
	n, err := quantity.ParseCount(s)
	if err != nil || n < 1 || n > maxProcs {
		return fmt.Errorf("%q: want auto or 1 to %d", s, maxProcs)
	}
	*p = Procs(n)
	return nil
}

// Type returns the format, for the flag's help.
func (p Procs) Type() string { return "auto|N" }

func (p Procs) MarshalText() ([]byte, error)     { return []byte(p.String()), nil }
func (p *Procs) UnmarshalText(text []byte) error { return p.Set(string(text)) }

// TimerSlack is the time by which Linux may delay waking a sleeping thread. It applies to every
// process of a benchmark. 0 means auto; see Case.EffectiveTimerSlack and ForCommands.
//
// It matters because in a busy process, the Go runtime's monitor thread sleeps for 20 us at a time.
// The slack decides how often that thread really wakes.
type TimerSlack time.Duration

const (
	// KernelTimerSlack is the Linux default. The monitor thread wakes about every 80 us.
	KernelTimerSlack = 50 * time.Microsecond

	// longTimerSlack saves CPU time, because the monitor thread wakes only every 2 ms.
	longTimerSlack = 2 * time.Millisecond

	maxTimerSlack = 100 * time.Millisecond
)

// EffectiveTimerSlack returns the timer slack of the clients of a resolved case. Auto means longTimerSlack, except
// when publishers send single messages and wait for each ack.
func (c Case) EffectiveTimerSlack() time.Duration {
	if c.TimerSlack != 0 {
		return time.Duration(c.TimerSlack)
	}
	waitsForEachMessage := c.Load == LoadClosed && !c.MeasuresThroughput()
	if waitsForEachMessage {
		// The processors would go idle during every message, and waking them adds latency. The
		// frequent wake-ups of the monitor thread happen to keep them awake.
		return KernelTimerSlack
	}
	return longTimerSlack
}

// ForCommands returns the slack of the user's commands, and of every server that the bench starts. Auto means the kernel's default,
// as in a shell. With longTimerSlack, a server's timer of 1 ms would take up to 3 ms, and a change of that timer could go unseen.
func (t TimerSlack) ForCommands() time.Duration { return cmp.Or(time.Duration(t), KernelTimerSlack) }

// String returns the text that Set can parse.
func (t TimerSlack) String() string {
	if t == 0 {
		return "auto"
	}
	return levels.ShortDuration(time.Duration(t))
}

// Set parses "auto" or a duration.
func (t *TimerSlack) Set(s string) error {
	if levels.IsWord(s, "auto") {
		*t = 0
		return nil
	}
	d, err := quantity.ParseDuration(s)
	if err != nil || d <= 0 || d > maxTimerSlack {
		return fmt.Errorf("%q: %w", s, levels.Want(err, "auto, or more than 0 and at most %v", maxTimerSlack))
	}
	*t = TimerSlack(d)
	return nil
}

// Type returns the format, for the flag's help.
func (t TimerSlack) Type() string { return "auto|DURATION" }

func (t TimerSlack) MarshalText() ([]byte, error)     { return []byte(t.String()), nil }
func (t *TimerSlack) UnmarshalText(text []byte) error { return t.Set(string(text)) }

// Awake selects whether idle processors are kept from halting while a benchmark runs. Waking a halted processor takes 10 to
// 50 us, which is a large part of the latency of a single message.
type Awake int

// AwakeOff is the zero value, because older result records do not have this field.
const (
	AwakeOff Awake = iota
	AwakeOn
	AwakeAuto // on for latency benchmarks on Linux, otherwise off
)

var awakeTexts = enum.Names[Awake]{"off", "on", "auto"}

func (v Awake) String() string                { return awakeTexts.Name(v) }
func (v *Awake) Set(s string) error           { return awakeTexts.Set(v, s) }
func (v Awake) Type() string                  { return "auto|on|off" }
func (v Awake) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *Awake) UnmarshalText(b []byte) error { return v.Set(string(b)) }

// resolveAwake replaces AwakeAuto with AwakeOn or AwakeOff.
//
// Latencies must be comparable between commits, brokers and machines. If processors may halt, latency depends on background
// load, because any other busy process keeps them awake. Throughput benchmarks need no help: busy processors do not halt.
func (c *Case) resolveAwake() {
	if c.Awake != AwakeAuto {
		return
	}
	c.Awake = AwakeOff
	if c.LatencyKind() == KindLatency && runtime.GOOS == "linux" {
		c.Awake = AwakeOn
	}
}

// resolvePlacement validates where and how the processes of a benchmark run: their GOMAXPROCS, the
// processors that they are pinned to, and their timer slack. It also normalises c.CPUs.
func (c *Case) resolvePlacement() error {
	if c.Procs < 0 || c.Procs > maxProcs {
		return FactorErrorf("procs", "%d: want auto or 1 to %d", int(c.Procs), maxProcs)
	}
	c.CPUs = c.CPUs.numbered()
	// The field may have been assigned directly, bypassing the validation in Set.
	if err := c.CPUs.Set(string(c.CPUs)); err != nil {
		return FactorErrorf("cpus", "%w", err)
	}
	if c.Topology == TopologyExternal && c.Procs != 0 {
		return FactorErrorf("procs", "cannot be used with --topology external: "+
			"start the broker with GOMAXPROCS=N instead")
	}
	if c.TimerSlack < 0 || time.Duration(c.TimerSlack) > maxTimerSlack {
		return FactorErrorf("timer_slack", "%v: want auto, or more than 0 and at most %v",
			c.TimerSlack, maxTimerSlack)
	}
	return c.checkCPUsFitProcesses()
}

// pinBrokerApart gives the broker and the clients a processor each, which sched.TwoCores
// chooses. It pins nothing unless two processors are known to be available.
func pinBrokerApart() CPUs {
	cpus, ok := sched.TwoCores()
	if !ok {
		return ""
	}
	brokerCPU, clientCPU := cpus[0], cpus[1]
	return CPUs(fmt.Sprintf("broker=%d,pub=%d,sub=%d", brokerCPU, clientCPU, clientCPU))
}

func pinBrokerToSeveral() CPUs {
	d := sched.Divide()
	return formatRoles(map[Role][]int{RoleBroker: d.Server, RolePublisher: d.Clients, RoleSubscriber: d.Clients})
}

// checkCPUsFitProcesses rejects a pinning that cannot be applied. The benchmark pins whole
// processes, and only those that it starts itself.
func (c *Case) checkCPUsFitProcesses() error {
	if c.CPUs == "" {
		return nil
	}
	pinsBroker := c.CPUs.Of(RoleBroker) != nil
	pinsClientsApart := !slices.Equal(c.CPUs.Of(RolePublisher), c.CPUs.Of(RoleSubscriber))

	// In a direct probe, publishers connect to subscribers without a broker in between.
	hasBroker := !c.Probe.isDirect()
	clientsShareProcess := hasBroker && !c.Topology.HasClientProcesses()

	switch {
	case c.Topology == TopologyInprocess:
		return FactorErrorf("cpus", "%s cannot be used with --topology inprocess, "+
			"where all roles share one process", c.CPUs)
	case pinsBroker && c.Topology == TopologyExternal:
		return FactorErrorf("cpus", "%s cannot place a running broker: "+
			"start the broker with taskset instead", c.CPUs)
	case pinsBroker && !hasBroker:
		return FactorErrorf("cpus", "%s: leave broker out, "+
			"because probe %s has only publishers and subscribers", c.CPUs, c.Probe)
	case pinsClientsApart && clientsShareProcess:
		return FactorErrorf("cpus", "%s with --topology %s: publishers and subscribers share a process: "+
			"give pub and sub the same processors, or use --topology split", c.CPUs, c.Topology)
	}
	return nil
}
