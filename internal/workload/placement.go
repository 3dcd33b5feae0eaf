package workload

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/host"
)

// Procs is the GOMAXPROCS of every process of a benchmark run. 0 means auto: the number of processors that Case.CPUs
// assigns to the process or, if CPUs is not set, an equal share of the machine's processors.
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
	if s == "auto" {
		*p = 0
		return nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > maxProcs || strconv.Itoa(n) != s {
		return fmt.Errorf("%q: want auto or 1 to %d", s, maxProcs)
	}
	*p = Procs(n)
	return nil
}

// Type returns the format, for the flag's help.
func (p Procs) Type() string { return "auto|N" }

func (p Procs) MarshalText() ([]byte, error)     { return []byte(p.String()), nil }
func (p *Procs) UnmarshalText(text []byte) error { return p.Set(string(text)) }

// Role is a participant in a benchmark run that can be pinned to its own processors.
type Role string

// The roles, as spelled in CPUs. If a probe (a minimal stand-in for the broker) is measured, RoleBroker is its relay.
const (
	RoleBroker     Role = "broker"
	RolePublisher  Role = "pub"
	RoleSubscriber Role = "sub"
)

var roles = []Role{RoleBroker, RolePublisher, RoleSubscriber}

// CPUs is the CPU affinity of each role, for example "broker=0,pub=1,sub=0-1". A role that is not listed may run on any
// processor.
type CPUs string

// CPUsApart pins the broker to the first processor that this process may use, and the clients to the second. Resolve
// replaces it with the processor numbers, or with "" if only one processor is available or the affinity is unknown.
const CPUsApart CPUs = "apart"

func (c CPUs) String() string { return string(c) }

// Set parses "apart" or comma-separated ROLE=LIST pairs, where LIST is a comma-separated list of numbers and ranges. The
// result is normalised, so equivalent inputs give equal values.
func (c *CPUs) Set(s string) error {
	if s == string(CPUsApart) {
		*c = CPUsApart
		return nil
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

// Without returns c with the entry for one role removed.
func (c CPUs) Without(omitted Role) CPUs {
	sets, _ := parseCPUs(string(c)) // Resolve has already reported an error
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
func parseCPUs(s string) (map[Role][]int, error) {
	sets := map[Role][]int{}
	if s == "" {
		return sets, nil
	}
	var role Role // the current role; a word without "=" extends its list
	for _, word := range strings.Split(s, ",") {
		if name, list, ok := strings.Cut(word, "="); ok {
			role, word = Role(name), list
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
		low, high, err := parseRange(word)
		if err != nil {
			return nil, fmt.Errorf("%s=%s: %w", role, word, err)
		}
		for n := low; n <= high; n++ {
			sets[role] = append(sets[role], n)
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
	first, last, isRange := strings.Cut(s, "-")
	if !isRange {
		last = first
	}
	low, errLow := strconv.Atoi(first)
	high, errHigh := strconv.Atoi(last)
	if errLow != nil || errHigh != nil || low < 0 || high < low || high > maxCPU {
		return 0, 0, fmt.Errorf("want processors of 0 to %d, as 0, 2-3 or 0,2", maxCPU)
	}
	return low, high, nil
}

// FormatCPUs formats a sorted list of processors with ranges, such as "0,2-3".
func FormatCPUs(set []int) string {
	var words []string
	for i := 0; i < len(set); {
		end := i
		for end+1 < len(set) && set[end+1] == set[end]+1 {
			end++
		}
		word := strconv.Itoa(set[i])
		if end > i {
			word += "-" + strconv.Itoa(set[end])
		}
		words = append(words, word)
		i = end + 1
	}
	return strings.Join(words, ",")
}

// resolvePlacement validates Procs, CPUs and TimerSlack against the process layout, and expands CPUsApart.
func (c *Case) resolvePlacement() error {
	if c.Procs < 0 || c.Procs > maxProcs {
		return fmt.Errorf("--procs %d: want auto or 1 to %d", int(c.Procs), maxProcs)
	}
	if c.CPUs == CPUsApart {
		c.CPUs = ""
		if allowed, err := host.Affinity(); err == nil && len(allowed) > 1 {
			c.CPUs = CPUs(fmt.Sprintf("broker=%d,pub=%d,sub=%d", allowed[0], allowed[1], allowed[1]))
		}
	}
	if err := c.CPUs.Set(string(c.CPUs)); err != nil { // the field may have been assigned directly, bypassing Set
		return fmt.Errorf("--cpus %w", err)
	}
	if c.Topology == TopologyExternal && c.Procs != 0 {
		return errors.New("--procs cannot be used with --topology external: start the broker with GOMAXPROCS=N instead")
	}
	if c.TimerSlack < 0 || time.Duration(c.TimerSlack) > maxTimerSlack {
		return fmt.Errorf("--timer-slack %v: want auto, or more than 0 and at most %v", c.TimerSlack, maxTimerSlack)
	}
	if c.CPUs == "" {
		return nil
	}
	switch c.Topology {
	case TopologyInprocess:
		return fmt.Errorf("--cpus %s cannot be used with --topology inprocess, where all roles share one process",
			c.CPUs)
	case TopologyExternal:
		if c.CPUs.Of(RoleBroker) != nil {
			return fmt.Errorf("--cpus %s cannot place a running broker: start the broker with taskset instead", c.CPUs)
		}
	}
	direct := c.Probe.Hops() == 1 // publishers connect to subscribers, without a broker or relay
	if direct && c.CPUs.Of(RoleBroker) != nil {
		return fmt.Errorf("--cpus %s: leave broker out, because probe %s has only publishers and subscribers", c.CPUs,
			c.Probe)
	}
	clientsShareProcess := !c.Topology.HasClientProcesses() && !direct
	if clientsShareProcess && !slices.Equal(c.CPUs.Of(RolePublisher), c.CPUs.Of(RoleSubscriber)) {
		return fmt.Errorf("--cpus %s with --topology %s: publishers and subscribers share a process: "+
			"give pub and sub the same processors, or use --topology split", c.CPUs, c.Topology)
	}
	return nil
}
