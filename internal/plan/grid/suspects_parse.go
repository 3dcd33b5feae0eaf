package grid

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopkg.in/yaml.v3"

	"felix/internal/plan/workload"
	"felix/internal/small/quantity"
)

// investigationSpec is the key investigation of a grid file:
//
//	budget: 10m                     # unless the command has one
//	undo: [procs]                   # if the case sets such a factor, or any setting, its default is a suspect
//	suspects:
//	  - threads: {procs: 2}         # a name, and what it changes
//	  - batches: {batch: x4}        # a multiple of the level of the case
//	  - length: {duration: default}
//	groups:                         # of suspects that point the same way, and are first tried together
//	  more work at once: [threads, batches]
//	fixed_in_quic: [pacing]         # what nobody can vary in Felix
type investigationSpec struct {
	budget      time.Duration
	undo        []string
	suspects    []suspectSpec
	groupOf     map[string]string // by the name of a suspect
	fixedInQUIC []string
}

type suspectSpec struct {
	name    string
	changes []assignment
}

// defaultLevel takes a factor out of the case.
const defaultLevel = "default"

// multipleIn returns the 4 of the level x4.
func multipleIn(level string) (times int, ok bool) {
	digits, ok := strings.CutPrefix(level, "x")
	times, err := strconv.Atoi(digits)
	return times, ok && err == nil && times > 1
}

func (d document) parseInvestigation(top entry, valid Levels) (*investigationSpec, error) {
	entries, err := d.mapping(top.value, top.key, []string{"budget", "undo", "suspects", "groups", "fixed_in_quic"})
	if err != nil {
		return nil, err
	}
	spec := &investigationSpec{}
	for _, e := range entries {
		switch e.key {
		case "budget":
			spec.budget, err = d.parseBudget(e)
		case "undo":
			spec.undo, err = d.parseTexts(e, valid.checkName)
		case "suspects":
			spec.suspects, err = d.parseSuspects(e, valid)
		case "fixed_in_quic":
			spec.fixedInQUIC, err = d.parseTexts(e, func(string) error { return nil })
		}
		if err != nil {
			return nil, err
		}
	}
	if spec.suspects == nil {
		return nil, d.errorAt(top.value, "see presets/investigate/suspects.yml", "investigation: want the key suspects")
	}
	if i := slices.IndexFunc(entries, func(e entry) bool { return e.key == "groups" }); i >= 0 {
		err = d.parseGroups(entries[i], spec)
	}
	return spec, err
}

func (d document) parseGroups(top entry, spec *investigationSpec) error {
	groups, err := d.mapping(top.value, top.key, nil)
	if err != nil {
		return err
	}
	spec.groupOf = map[string]string{}
	for _, group := range groups {
		_, err := d.parseTexts(group, func(name string) error {
			if !slices.ContainsFunc(spec.suspects, func(s suspectSpec) bool { return s.name == name }) {
				return fmt.Errorf("no suspect is called %q", name)
			}
			if other, taken := spec.groupOf[name]; taken {
				return fmt.Errorf("%q is in the group %q already", name, other)
			}
			spec.groupOf[name] = group.key
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (d document) parseBudget(e entry) (time.Duration, error) {
	text, err := d.scalar(e.value, e.key)
	if err != nil {
		return 0, err
	}
	budget, err := quantity.ParseDuration(text)
	if err != nil || budget <= 0 {
		return 0, d.errorAt(e.value, "", "budget %q: want a time, as 10m", text)
	}
	return budget, nil
}

func (d document) parseTexts(e entry, check func(string) error) ([]string, error) {
	nodes, err := d.list(e.value, e.key)
	if err != nil {
		return nil, err
	}
	texts := make([]string, len(nodes))
	for i, n := range nodes {
		if texts[i], err = d.scalar(n, e.key); err != nil {
			return nil, err
		}
		if err := check(texts[i]); err != nil {
			return nil, d.errorAt(n, "", "%s: %v", e.key, err)
		}
	}
	return texts, nil
}

func (d document) parseSuspects(list entry, valid Levels) (suspects []suspectSpec, err error) {
	nodes, err := d.list(list.value, list.key)
	if err != nil {
		return nil, err
	}
	for _, n := range nodes {
		rows, err := d.mapping(n, list.key, nil)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			changes, err := d.parseChanges(row.value, row.key, Levels{profiles: valid.profiles})
			if err != nil {
				return nil, err
			}
			suspects = append(suspects, suspectSpec{row.key, changes})
		}
	}
	return suspects, nil
}

func (d document) parseChanges(n *yaml.Node, suspect string, valid Levels) (changes []assignment, err error) {
	entries, err := d.mapping(n, suspect, nil)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, d.errorAt(n, "write a factor and its level, as {procs: 2}", "%s: the suspect changes nothing", suspect)
	}
	for _, e := range entries {
		level, err := d.scalar(e.value, e.key)
		if err != nil {
			return nil, err
		}
		_, isMultiple := multipleIn(level)
		if f := workload.FindFactor(e.key); level == defaultLevel || isMultiple && f != nil && f.Int != nil {
			err = valid.checkName(e.key)
		} else {
			err = valid.check(e.key, level)
		}
		if err != nil {
			return nil, d.errorAt(e.keyNode, "", "%s: %v", suspect, err)
		}
		changes = append(changes, assignment{factor: e.key, level: level, where: d.position(e.keyNode)})
	}
	return changes, nil
}

// undoes reports whether the default of a factor is a suspect if the case has another level.
func (spec *investigationSpec) undoes(factor string) bool {
	section, _ := workload.SettingFactor(factor)
	return section != nil || strings.HasPrefix(factor, workload.VariablePrefix) || slices.Contains(spec.undo, factor)
}
