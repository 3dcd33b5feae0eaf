package unvaried

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/small/phrase"
)

// Difference is a Condition in which sides differ, or the trials of one side.
type Difference struct {
	Condition Condition
	// Imposed says that the bench has made the difference, so that it is no merit or fault of what was measured. Otherwise the
	// server may have caused it: a build that needs more CPU time takes a second thread sooner.
	Imposed bool
	Case    string // where it was found; "" if that goes without saying

	more    int // further cases that have such a difference
	parties []party
}

// party is a side that has a part in a Difference.
type party struct {
	index int // among the arguments of Find
	name  string
	tally tally
}

// Involves reports whether argument number side of Find has a part in d.
func (d Difference) Involves(side int) bool {
	return slices.ContainsFunc(d.parties, func(p party) bool { return p.index == side })
}

// String returns a sentence, as "unequal server threads: 1 for base; 2 for head".
func (d Difference) String() string {
	var texts []string
	names := map[string][]string{} // by text
	for _, p := range d.parties {
		text := p.tally.text(d.Condition)
		texts, names[text] = append(texts, text), append(names[text], p.name)
	}
	const maxNames = 3
	clauses := phrase.Each(phrase.Distinct(texts), func(text string) string {
		return text + " for " + strings.Join(phrase.FirstFew(names[text], maxNames), ", ")
	})
	sentence := fmt.Sprintf("unequal %s: %s", d.Condition, strings.Join(clauses, "; "))
	var where []string
	if d.Case != "" {
		where = append(where, "at "+d.Case)
	}
	if d.more > 0 {
		where = append(where, "also in "+phrase.Count(d.more, "other case"))
	}
	if len(where) > 0 {
		sentence += " (" + strings.Join(where, "; ") + ")"
	}
	return sentence
}

// MarshalText returns the sentence, which is the form in JSON.
func (d Difference) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// text returns "2", or "1 in 4 trials and 2 in 1 trial".
func (t tally) text(c Condition) string {
	return phrase.List(phrase.Each(t.levels(), func(l level) string {
		return wording[c].text(l) + phrase.Either(len(t) > 1, " in "+phrase.Count(t[l], "trial"), "")
	}))
}

// Differences are the results of one call of Find, or of several.
type Differences []Difference

// In returns the differences with the name of their case.
func (ds Differences) In(name string) Differences {
	ds = slices.Clone(ds)
	for i := range ds {
		ds[i].Case = name
	}
	return ds
}

// Named returns the differences with other names for the sides, in the order of the arguments of Find.
func (ds Differences) Named(names ...string) Differences {
	ds = slices.Clone(ds)
	for i := range ds {
		parties := slices.Clone(ds[i].parties)
		for k := range parties {
			parties[k].name = names[parties[k].index]
		}
		ds[i].parties = parties
	}
	return ds
}

// Imposed returns those that the bench has made.
func (ds Differences) Imposed() Differences {
	return slices.DeleteFunc(slices.Clone(ds), func(d Difference) bool { return !d.Imposed })
}

// Briefly keeps the first difference in each Condition, which then counts the others.
func (ds Differences) Briefly() (first Differences) {
	for _, d := range ds {
		if i := slices.IndexFunc(first, func(known Difference) bool { return known.Condition == d.Condition }); i >= 0 {
			first[i].more += 1 + d.more
		} else {
			first = append(first, d)
		}
	}
	return first
}

// Sentences returns one for each Condition that differs.
func (ds Differences) Sentences() []string { return phrase.Each(ds.Briefly(), Difference.String) }

// Brief names the conditions, as "unequal server threads and CPUs". It returns "" if nothing differs.
func (ds Differences) Brief() string {
	if len(ds) == 0 {
		return ""
	}
	return "unequal " + phrase.List(phrase.Each(ds.Briefly(), func(d Difference) string { return d.Condition.String() }))
}

// Suffix is Brief for the end of a headline.
func (ds Differences) Suffix() string { return phrase.Either(len(ds) > 0, ", with "+ds.Brief(), "") }

// Advice says how to remove the differences, of which there must be one.
func (ds Differences) Advice() string {
	flags := phrase.Distinct(phrase.Each(ds, func(d Difference) string { return wording[d.Condition].flag }))
	return "measure again with one value of " + phrase.List(flags) + " for all trials"
}
