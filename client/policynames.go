package client

// Policy decides what a subscription does when the application reads more slowly than messages arrive.
//
// Messages arrive in frames, each of which holds a batch. With the two dropping policies, frames wait
// for Subscription.Next in a queue of Config.SubQueueCapacity frames. Subscription.Stats counts what
// is dropped.
type Policy uint8

const (
	// PolicyDropNew drops the newly arrived frame when the queue is full.
	PolicyDropNew Policy = iota
	// PolicyDropOld drops the oldest queued frame when the queue is full.
	PolicyDropOld
	// PolicyBlock has no queue: Next reads the QUIC stream directly. If the application is slow,
	// flow control makes the broker wait.
	PolicyBlock
)

var policyNames = enumNames[Policy]{
	kind: "policy",
	names: []string{
		PolicyDropNew: "drop_new",
		PolicyDropOld: "drop_old",
		PolicyBlock:   "block",
	},
}

// ParsePolicy returns the Policy with this name. Its error lists the valid names.
func ParsePolicy(name string) (Policy, error) { return policyNames.parse(name) }

// String returns the name that ParsePolicy accepts.
func (p Policy) String() string { return policyNames.nameOf(p) }

// MarshalText implements encoding.TextMarshaler.
func (p Policy) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Policy) UnmarshalText(text []byte) (err error) {
	*p, err = ParsePolicy(string(text))
	return err
}
