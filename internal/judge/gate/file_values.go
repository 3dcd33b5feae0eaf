package gate

import (
	"fmt"
	"time"

	"gopkg.in/yaml.v3"

	"felix/internal/small/quantity"
)

// The values of a gate file, which may be spelled as in flags.
type (
	share    float64 // 0.05 or 5%
	count    int64
	toggle   bool
	duration time.Duration
)

func (v *share) UnmarshalYAML(n *yaml.Node) error {
	return decode(n, (*float64)(v), quantity.ParseShare)
}
func (v *count) UnmarshalYAML(n *yaml.Node) error  { return decode(n, (*int64)(v), quantity.ParseCount) }
func (v *toggle) UnmarshalYAML(n *yaml.Node) error { return decode(n, (*bool)(v), quantity.ParseBool) }

func (v *duration) UnmarshalYAML(n *yaml.Node) error {
	d, err := quantity.ParseDuration(n.Value)
	if err != nil || d <= 0 {
		return fmt.Errorf("line %d: %q: want a time such as 30m", n.Line, n.Value)
	}
	*v = duration(d)
	return nil
}

// decode sets v to what YAML reads in n or, if that is not of its type, to what parse does.
func decode[T any](n *yaml.Node, v *T, parse func(string) (T, error)) (err error) {
	if n.Decode(v) == nil {
		return nil
	}
	if *v, err = parse(n.Value); err != nil {
		return fmt.Errorf("line %d: %q: %w", n.Line, n.Value, err)
	}
	return nil
}
