package broker

import "fmt"

// A Policy says what happens to a new batch when a subscriber is too slow and one of its two queues
// is full: the subscriber queue, or the writer's queue that follows it.
type Policy uint8

const (
	// PolicyDropNew drops the new batch for this subscriber.
	PolicyDropNew Policy = iota
	// PolicyDropOld drops the oldest batches until the new one fits.
	PolicyDropOld
	// PolicyBlock makes the new batch wait for room. A full subscriber queue then also blocks the
	// stream's publishers.
	PolicyBlock
)

var policyNames = [...]string{
	PolicyDropNew: "drop_new",
	PolicyDropOld: "drop_old",
	PolicyBlock:   "block",
}

// policyChoices lists policyNames for error messages.
const policyChoices = "drop_new, drop_old or block"

// String returns the policy's name as used in settings and records, such as "drop_new".
func (p Policy) String() string {
	if int(p) < len(policyNames) {
		return policyNames[p]
	}
	return fmt.Sprintf("Policy(%d)", uint8(p))
}

// MarshalText returns the policy's name. It fails for an unknown policy.
func (p Policy) MarshalText() ([]byte, error) {
	if int(p) >= len(policyNames) {
		return nil, fmt.Errorf("policy %d: want %s", uint8(p), policyChoices)
	}
	return []byte(policyNames[p]), nil
}

// UnmarshalText parses a policy name; see ParsePolicy.
func (p *Policy) UnmarshalText(text []byte) error {
	v, err := ParsePolicy(string(text))
	if err != nil {
		return err
	}
	*p = v
	return nil
}

// ParsePolicy returns the policy with this name. Its error lists the valid names.
func ParsePolicy(text string) (Policy, error) {
	for i, name := range policyNames {
		if name == text {
			return Policy(i), nil
		}
	}
	return 0, fmt.Errorf("policy %q: want %s", text, policyChoices)
}
