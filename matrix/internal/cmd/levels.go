package cmd

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// Stored cases have only labels for those levels of a variable that may be secrets. To measure them again, the user repeats the
// values: in a --set or a grid of matrix run, or for any command in the environment.

// TakeLevels notes the values that a list of NAME=LEVEL,LEVEL, as of --set env.NAME, has for labels.
func (o *Options) TakeLevels(list string) {
	name, text, _ := strings.Cut(list, "=")
	for value, label := range secret.Labels(name, phrase.Each(strings.Split(text, ","), strings.TrimSpace)) {
		o.takeLevel(name, label, value)
	}
}

// TakeLevelsOf notes the values that the cases of a grid file have for their labels.
func (o *Options) TakeLevelsOf(cases []workload.PlannedCase) {
	for i := range cases {
		for name, value := range cases[i].Hidden {
			o.takeLevel(name, cases[i].Env[name], value)
		}
	}
}

func (o *Options) takeLevel(name, label, value string) {
	if o.levels == nil {
		o.levels = map[string]string{}
	}
	o.levels[variableOf(name, label)] = value
}

// variableOf returns the variable of our own environment that can hold the value for a label: PW_1 for PW=***, and PW_2 for PW=***2.
func variableOf(name, label string) string {
	return name + "_" + cmp.Or(strings.TrimPrefix(label, secret.Mask), "1")
}

// restoreLevels gives stored cases the values for their labels. owner names what has stored them.
func (o *Options) restoreLevels(owner string, cases []workload.PlannedCase) error {
	var missing []string
	for i := range cases {
		c := &cases[i]
		for _, name := range c.Labelled() {
			variable := variableOf(name, c.Env[name])
			if value := cmp.Or(c.Hidden[name], o.levels[variable], os.Getenv(variable)); value != "" && c.Hidden != nil {
				c.Hidden[name] = value
			} else {
				missing = append(missing, variable+"="+secret.Mask)
			}
		}
	}
	if len(missing) == 0 || o.DryRun {
		return nil
	}
	slices.Sort(missing)
	return cli.Usagef("put before the command, with the values in place of "+secret.Mask+": "+strings.Join(slices.Compact(missing), " "),
		"%s stores no level of a variable that may be a secret, so it needs it again", owner)
}
