package workload

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// CPUs pins the participants of a benchmark run to processors. It is the value of a flag:
//
//	--cpus broker=0,pub=1,sub=2-3,6
//
// A role that is not listed may run on any processor.
type CPUs string

// CPUsApart pins the broker to the first processor that this process may use, and the clients to
// one on another core. Case.Resolve replaces it with the processor numbers, or with "" if only one
// processor is available or the affinity is unknown.
const CPUsApart CPUs = "apart"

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

// Set parses "apart" or comma-separated ROLE=LIST pairs, where LIST is a comma-separated list of
// numbers and ranges. The result is normalised, so equivalent inputs give equal values.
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
			role = Role(name)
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
	first, last, isRange := strings.Cut(s, "-")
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
