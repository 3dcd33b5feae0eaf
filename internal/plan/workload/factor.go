package workload

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"felix/internal/plan/levels"
)

// Factor is one parameter of a benchmark case, such as the payload size. Its values are called
// levels.
//
// A factor is defined once, in Factors. The row drives the command-line flag and its place in the help, the parsing
// of grid files, the check of its range, Case.Key, the columns of tables and exports, and the suggestions in error
// messages.
type Factor struct {
	Name    string // as spelled in grids, keys and records; the flag has hyphens instead of underscores
	Help    string // help text of the flag
	Main    bool   // keys and tables show the factor even at its default
	Group   Group
	Column  Column
	Initial string // the level in NewCase; "" = that of the field's zero value

	// Int binds a whole number to its field in a case. Min is the lowest level. If Min is positive, 0 in the field
	// means Initial, or "not set" if there is none. Max is the highest level; it is 0 if that depends on other factors.
	Min, Max int
	Int      func(*Case) *int
	// Zero, if not nil, makes 0 a level below Min. It binds the field that tells that level from "not set".
	Zero func(*Case) *bool
	// Value binds any other factor to its field, whose type parses the levels and refuses those out of range.
	Value func(*Case) Value

	// applies, if not nil, reports whether the factor means anything in a case. If it does, keys show it even at
	// its default.
	applies func(*Case) bool
	// derivedDefault, if not nil, returns the default in a resolved case. Without it, the default is
	// the factor's level in NewCase.
	derivedDefault func(*Case) string
}

// Group says where the help lists the flag of a factor.
type Group int

const (
	GroupRare     Group = iota // only in --help-all
	GroupShape                 // first in --help-all: the system, its messages and its clients
	GroupCommon                // next in --help-all
	GroupOverload              // can overload the system, and is not allowed with a probe
)

// Column describes a factor in tables and exports. The factors of GroupOverload share one exported column.
type Column struct {
	Unit    string // of a number; "" = none
	Doc     string // what the exported column means
	Heading string // in a table on the terminal; "" = the factor's name
}

// Value reads and sets one factor of a case. It is a pflag.Value.
type Value interface {
	String() string // "" if the factor is not set
	Set(string) error
	Type() string // the argument's format, for the flag's help
}

// bind returns the factor's field in c.
func (f *Factor) bind(c *Case) Value {
	if f.Zero != nil {
		return levels.IntegerOrZero{Integer: levels.Integer{Field: f.Int(c)}, IsZero: f.Zero(c)}
	}
	if f.Int != nil {
		return levels.Integer{Field: f.Int(c), Minimum: f.Min, IsSize: f.Column.Unit == "B"}
	}
	return f.Value(c)
}

// Type names the format of the levels, such as "int" or "float".
func (f *Factor) Type() string { return f.bind(&zeroCase).Type() }

// Applies reports whether the factor means anything in c. The arrival pattern, for example, needs a rate.
func (f *Factor) Applies(c *Case) bool { return f.applies == nil || f.applies(c) }

// Level returns the level of the factor in a case, or "" if it is not set.
func (f *Factor) Level(c *Case) string { return f.bind(c).String() }

// Default returns the factor's default level in the resolved case c. For load and acks the default
// is "auto".
func (f *Factor) Default(c *Case) string {
	if f.derivedDefault != nil {
		return f.derivedDefault(c)
	}
	if f.Initial != "" {
		return f.Initial
	}
	return f.Level(&zeroCase)
}

// setInitial gives the factor its level in NewCase.
func (f *Factor) setInitial(c *Case) {
	if f.Initial == "" {
		return
	}
	if err := f.bind(c).Set(f.Initial); err != nil {
		panic(fmt.Sprintf("initial level of factor %s: %v", f.Name, err))
	}
}

// resolveRange replaces 0 by the initial level, and checks the range of a factor that has a Max.
func (f *Factor) resolveRange(c *Case) error {
	if f.Max == 0 {
		return nil
	}
	n := f.Int(c)
	if f.Zero != nil && *n != 0 {
		*f.Zero(c) = false
	}
	if *n == 0 && f.Min > 0 {
		if f.Level(c) == "" {
			f.setInitial(c)
		}
		return nil
	}
	if *n < f.Min || *n > f.Max {
		least := f.Min
		if f.Zero != nil {
			least = 0
		}
		return FactorErrorf(f.Name, "%d: want %d to %d", *n, least, f.Max)
	}
	return nil
}

// FlagName returns the name of the factor's flag, or "" for the probe, which has no flag.
func (f *Factor) FlagName() string {
	if f.Name == ProbeWord {
		return ""
	}
	return withHyphens(f.Name)
}

// FlagNames returns the flags of the factors in the groups, group by group.
func FlagNames(groups ...Group) []string {
	var names []string
	for _, group := range groups {
		for i := range Factors {
			if f := &Factors[i]; f.Group == group && f.FlagName() != "" {
				names = append(names, f.FlagName())
			}
		}
	}
	return names
}

func withHyphens(factor string) string { return strings.ReplaceAll(factor, "_", "-") }

// ProbeWord is the name of the factor that selects a probe, a minimal stand-in for the broker. On
// the command line it is a word rather than a flag: "latencydemo probe relay".
const ProbeWord = "probe"

// DefaultPayload is the default of the --payload flag, in bytes.
const DefaultPayload = 256

// NewCase returns the unresolved case that runs when no flags are given.
func NewCase() Case {
	var c Case
	for i := range Factors {
		Factors[i].setInitial(&c)
	}
	c.Inflight = 0 // so that Resolve can tell whether it is given
	return c
}

var zeroCase Case // must not be changed

// FindFactor returns the factor with this name, or nil if Factors has none.
func FindFactor(name string) *Factor {
	i := slices.IndexFunc(Factors, func(f Factor) bool { return f.Name == name })
	if i < 0 {
		return nil
	}
	return &Factors[i]
}

// FactorError refuses the level of one factor or size, so that a caller can point at the place that has set it.
type FactorError struct {
	Factor string // named as in a grid
	Err    error  // the whole message
}

func (e *FactorError) Error() string { return e.Err.Error() }
func (e *FactorError) Unwrap() error { return e.Err }

// FactorErrorf returns a *FactorError whose message is the factor's flag, a space and the formatted text.
func FactorErrorf(factor, format string, args ...any) error {
	return &FactorError{Factor: factor, Err: fmt.Errorf("--%s %w", withHyphens(factor), fmt.Errorf(format, args...))}
}

// BlamedFactor returns the factor of the FactorError in err, or "" if there is none.
func BlamedFactor(err error) string {
	if refused, ok := errors.AsType[*FactorError](err); ok {
		return refused.Factor
	}
	return ""
}
