package broker

import "fmt"

// A Policy says what happens to a new batch when a subscriber is too slow and one of its two queues
// is full: the subscriber queue, or the writer's queue that follows it.
type Policy uint8

const (
	PolicyDropNew Policy = iota // the new batch is dropped for this subscriber
	PolicyDropOld               // the oldest batches are dropped until the new one fits
	PolicyBlock                 // the new batch waits for room; a full subscriber queue also blocks the stream's publishers
)

var policyNames = [...]string{PolicyDropNew: "drop_new", PolicyDropOld: "drop_old", PolicyBlock: "block"}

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
		return nil, fmt.Errorf("policy %d: want drop_new, drop_old or block", uint8(p))
	}
	return []byte(policyNames[p]), nil
}

// UnmarshalText parses a policy name; see ParsePolicy.
func (p *Policy) UnmarshalText(text []byte) error {
	v, err := ParsePolicy(string(text))
	if err == nil {
		*p = v
	}
	return err
}

// ParsePolicy returns the policy with this name. Its error lists the valid names.
func ParsePolicy(text string) (Policy, error) {
	for i, name := range policyNames {
		if name == text {
			return Policy(i), nil
		}
	}
	return 0, fmt.Errorf("policy %q: want drop_new, drop_old or block", text)
}
