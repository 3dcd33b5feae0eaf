package report

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// changedSettings collects the settings that are not at their defaults, as "broker.KEY=VALUE", by who has chosen them.
type changedSettings struct {
	byUser   []string
	byPolicy map[string][]string // by runrecord.Setting.From, such as "policy lossless"
	byBench  []string            // in a server of another system that the bench has started
}

// settingFacts lists the settings that are not at their defaults. It reads them from one typical run per cell.
func (sr *Report) settingFacts() ([]Fact, error) {
	changed := changedSettings{byPolicy: map[string][]string{}}
	for _, s := range sr.sessions {
		typical := s.TypicalRuns(len(s.Cells))
		records, err := s.FullRecords(typical)
		if err != nil {
			return nil, err
		}
		for _, run := range typical {
			changed.add(&records[run.Line].Config)
		}
	}
	return changed.facts(), nil
}

func (c *changedSettings) add(config *runrecord.Config) {
	c.addSection("broker", config.Broker)
	c.addSection("client", config.Client)
	c.addSection("transport", config.Transport)
	c.addSection("system", config.System)
	if len(config.Broker) == 0 { // for Felix, Changed only repeats the sections
		c.byBench = append(c.byBench, config.Changed...)
	}
}

func (c *changedSettings) addSection(section string, settings map[string]runrecord.Setting) {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		text := section + "." + key + "=" + bycase.ValueText(settings[key].Value)
		switch from := settings[key].From; {
		case from == "default", from == "unknown", from == "case", from == "trial": // the last two only give the workload and the addresses
		case settings[key].Reported(): // see serverFacts
		case strings.HasPrefix(from, "policy "):
			c.byPolicy[from] = append(c.byPolicy[from], text)
		default:
			c.byUser = append(c.byUser, text)
		}
	}
}

func (c *changedSettings) facts() []Fact {
	join := func(list []string) string { return strings.Join(phrase.Distinct(list), " ") }
	facts := []Fact{{Name: "Settings", Value: join(c.byUser)}}
	for _, policy := range slices.Sorted(maps.Keys(c.byPolicy)) {
		facts = append(facts, Fact{Name: "Settings of " + policy, Value: join(c.byPolicy[policy])})
	}
	return append(facts, Fact{Name: "Changed in the server", Value: join(c.byBench)})
}

// serverFacts gives each server with its version and the settings that it has reported. Several go by their sides or cases.
func (sr *Report) serverFacts() (facts []Fact) {
	const mostNames = 3
	var texts []string
	names, rows := map[string][]string{}, sr.rowNames()
	for i, c := range sr.cells() {
		text := optional.OrZero(c.Versions.Server)
		if len(c.Reported) > 0 {
			text = cmp.Or(text, c.System()) + " reports " + strings.Join(c.Reported, " ")
		}
		if text != "" {
			texts, names[text] = append(texts, text), append(names[text], cmp.Or(c.Arm, rows[i]))
		}
	}
	for _, text := range phrase.Distinct(texts) {
		whose := " of " + strings.Join(phrase.FirstFew(phrase.Distinct(names[text]), mostNames), ", ")
		facts = append(facts, Fact{Name: "Server" + phrase.Either(len(names) > 1, whose, ""), Value: text})
	}
	return facts
}
