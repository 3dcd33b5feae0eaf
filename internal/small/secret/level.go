package secret

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The values that a session gives a variable with env.NAME are its levels. One that may be a secret is stored as a label: the mask,
// and a number if there are several.

// variablePrefix begins the name of a factor that is a variable.
const variablePrefix = "env."

// HiddenEnv lists, for a child latencydemo, the names of the variables whose values are stored as labels.
const HiddenEnv = "LATENCYDEMO_HIDDEN"

var (
	labelForm = anyOf(`\*\*\*\d*`)
	plainWord = anyOf(`[a-z]{1,16}([-_][a-z]{1,16})*`)
	quantity  = anyOf(`-?\d{1,12}(\.\d+)?([kKmMgGtT]i?[bB]?|B|[num]?s|h|%)?`)
	// secretVariable matches more names than IsName, which must also suit options such as --key FILE.
	secretVariable = regexp.MustCompile(`(?i)(pw|pwd|key|psk)(_|\d*$)|(^|_)(pin|salt|creds?)(_|\d*$)`)
	// ownVariable matches the settings of Felix and of its QUIC library.
	ownVariable = regexp.MustCompile(`^(FELIX|QUIC_GO)_`)
)

func isPlain(value string) bool { return plainWord.MatchString(value) || quantity.MatchString(value) }

func isSecretVariable(name string) bool { return IsName(name) || secretVariable.MatchString(name) }

// IsLabel reports whether a level stands in place of a value.
func IsLabel(level string) bool { return labelForm.MatchString(level) }

// HidesLevel reports whether a setting is env.NAME with a label, under a name that need not be that of a secret.
func HidesLevel(setting string) bool {
	name, level, _ := strings.Cut(setting, "=")
	return IsLabel(level) && strings.HasPrefix(name, variablePrefix) && !isSecretVariable(name)
}

// Labels returns the label of each value of a variable that must not be stored. levels has all its values in a session, in their
// order, and "" if a side goes without it.
func Labels(name string, levels []string) map[string]string {
	compared := slices.ContainsFunc(levels, func(level string) bool { return level != levels[0] })
	var hidden []string
	for _, level := range levels {
		isTuning := (harmlessName.MatchString(name) || ownVariable.MatchString(name)) && Variable(name+"="+level) == name+"="+level
		shown := IsLabel(level) || isSwitch(level) || isTuning || compared && isPlain(level) && !isSecretVariable(name)
		if !shown && !slices.Contains(hidden, level) {
			hidden = append(hidden, level)
		}
	}
	labels := map[string]string{}
	for i, level := range hidden {
		if labels[level] = Mask; len(hidden) > 1 {
			labels[level] += strconv.Itoa(i + 1)
		}
	}
	return labels
}

// LabelsOfSides is Labels for the sides of a comparison, each of which has a list of NAME=VALUE. It returns the labels by NAME=VALUE.
func LabelsOfSides(sides [][]string) map[string]string {
	levels := map[string][]string{}
	for i, side := range sides {
		for _, variable := range side {
			name, value, _ := strings.Cut(variable, "=")
			if levels[name] == nil {
				levels[name] = make([]string, len(sides))
			}
			levels[name][i] = value
		}
	}
	labels := map[string]string{}
	for name := range levels {
		for value, label := range Labels(name, levels[name]) {
			labels[name+"="+value] = label
		}
	}
	return labels
}

// labelsOfArms is LabelsOfSides for the flags of a command line.
func labelsOfArms(args []string) map[string]string {
	var sides [][]string
	for _, arm := range valuesOf(args, "--arm") {
		_, settings, _ := strings.Cut(arm, ":")
		sides = append(sides, variablesOf(settings))
	}
	if len(sides) > 0 {
		return LabelsOfSides(sides)
	}
	of := func(flag string) []string { return variablesOf(strings.Join(valuesOf(args, flag), ",")) }
	return LabelsOfSides([][]string{of("--base-set"), of("--head-set")})
}

// variablesOf returns NAME=VALUE for each variable in a list of settings.
func variablesOf(settings string) (variables []string) {
	for setting := range strings.SplitSeq(settings, ",") {
		if variable, ok := strings.CutPrefix(strings.TrimSpace(setting), variablePrefix); ok {
			variables = append(variables, variable)
		}
	}
	return variables
}

// levelList puts labels into the levels of --set or --only.
func (f *finder) levelList(flag, name, list string) string {
	levels := strings.Split(list, ",")
	for i := range levels {
		levels[i] = strings.TrimSpace(levels[i])
	}
	all := levels
	if flag == "--only" { // it chooses among levels that are compared
		all = append(slices.Clone(levels), "")
	}
	labels := Labels(name, all)
	if len(labels) == 0 {
		return list
	}
	for i, level := range levels {
		if label := labels[level]; label != "" {
			f.takeLevel(name, level)
			levels[i] = label
		}
	}
	return strings.Join(levels, ",")
}

// takeLevel collects a value that is stored as a label.
func (f *finder) takeLevel(name, value string) {
	if isSecretVariable(name) {
		f.take(value, false)
	}
	f.variable(name + "=" + value)
	f.suspect(value)
}
