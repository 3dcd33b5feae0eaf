package bycase

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// ArmFactor is the factor whose levels are the arms of an A/B session, which are the builds or
// settings that the session alternates between.
const ArmFactor = "arm"

// Names holds the names that a grid gives to its cases, such as "payload=256 preset=P1_hash", by MeasuredCase.Key. It may be nil.
type Names map[string]string

// Of returns the name of c. The case's key, which has the same form, is the fallback.
func (n Names) Of(c *MeasuredCase) string { return c.Qualify(cmp.Or(n[c.Key], c.Key)) }

// Levels returns the factors of c: its arm, those in its name, such as preset, those of its case, such as payload or
// broker.KEY, and its environment variables. Of two with one name, the first counts.
func (n Names) Levels(c *MeasuredCase) casekey.Key {
	arm := casekey.Key{{Factor: ArmFactor, Level: c.Arm}}
	return slices.Concat(arm, casekey.ParseKey(n[c.Key]), c.ComparableLevels(), casekey.KeyOf(c.OtherEnv()))
}

// OtherEnv returns the environment variables of c that are no factors of its grid. Those are in its key, as env.NAME.
func (c *MeasuredCase) OtherEnv() map[string]string {
	key, env := casekey.ParseKey(c.Key), maps.Clone(c.Env)
	maps.DeleteFunc(env, func(name, _ string) bool { return key.Level(workload.VariablePrefix+name) != "" })
	return env
}

// Level returns the level of one factor in c, or "" if it has no such factor.
func (n Names) Level(c *MeasuredCase, factor string) string {
	if level := casekey.ParseKey(n[c.Key]).Level(factor); level != "" && factor != ArmFactor { // much cheaper than all levels
		return level
	}
	return cmp.Or(n.Levels(c).Level(factor), LevelIfUnset(factor))
}

// ComparableLevels is like Levels, but gives a level to the factors that are not set, so that they can be compared.
func (c *MeasuredCase) ComparableLevels() casekey.Key {
	levels := c.Levels()
	for i, t := range levels {
		if f := workload.FindFactor(t.Factor); f != nil && f.Type() == "bool" {
			t.Level = cmp.Or(t.Level, "false")
		}
		levels[i].Level = cmp.Or(t.Level, DefaultLevel)
	}
	return levels
}

// Siblings are cases that differ in only one factor.
type Siblings struct {
	Name      string                   // the cases' name without that factor
	Cases     map[string]*MeasuredCase // by level
	Ambiguous map[string]bool          // levels that have several cases, and are therefore not in Cases
}

// add makes c the case of a level. A second case at the same level makes the level ambiguous.
func (s *Siblings) add(level string, c *MeasuredCase) {
	if s.Cases[level] != nil || s.Ambiguous[level] {
		s.Ambiguous[level] = true
		delete(s.Cases, level)
		return
	}
	s.Cases[level] = c
}

// Siblings groups the cases that differ only in the factor, and in those of their names that go along with it. It also
// returns the factor's levels in order of appearance. Cases that have no such factor are left out.
func (n Names) Siblings(list []*MeasuredCase, factor string, along ...string) (groups []*Siblings, levels []string) {
	byKey, hosts := map[string]*Siblings{}, runrecord.HostSet{}
	for _, c := range list {
		level := n.Level(c, factor)
		if level == "" {
			continue
		}
		if !slices.Contains(levels, level) {
			levels = append(levels, level)
		}
		name := casekey.ParseKey(n.Of(c)).Without(factor).Without(along...).String()
		key := siblingsKey(c, hosts.Key(c.Host), name, factor)
		if byKey[key] == nil {
			byKey[key] = &Siblings{Name: name, Cases: map[string]*MeasuredCase{}, Ambiguous: map[string]bool{}}
			groups = append(groups, byKey[key])
		}
		byKey[key].add(level, c)
	}
	return groups, levels
}

// siblingsKey returns a key that c shares with its siblings, and with no other case.
func siblingsKey(c *MeasuredCase, host runrecord.HostID, sharedName, factor string) string {
	parts := []string{
		sharedName,
		workload.KindOf(&c.Case.Case).Name,
		string(c.Case.LatencyKind()),
		host.String(),
		strings.Join(c.Perturbed, "+"),
	}
	if factor != ArmFactor { // arms may differ in environment variables
		env := c.OtherEnv()
		delete(env, factor) // the factor may itself be a variable
		parts = append(parts, c.Arm, fmt.Sprintf("%q", env))
	}
	return strings.Join(parts, "\x00")
}
