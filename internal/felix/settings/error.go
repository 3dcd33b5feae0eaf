package settings

import (
	"fmt"
	"strings"

	"felix/internal/small/typo"
	"felix/internal/small/yamlfile"
)

// Error describes an invalid setting: where it was given, what is wrong and how to fix it.
type Error = yamlfile.Error

// unknownKey returns the error for a key that no target in section has. In order of preference, the
// error says that the key is deliberately unsupported, names the section that the key belongs to,
// or suggests a similar key. where is the position to report.
func (ld *loader) unknownKey(where, section, key string) error {
	variable := "FELIX_" + strings.ToUpper(key)
	if reason := whyRefused(key, variable); reason != "" {
		return &Error{Where: where, What: reason, Hint: "leave " + key + " out"}
	}

	var searchedSections, searchedKeys []string
	for _, t := range ld.targetsIn(section) {
		searchedSections = append(searchedSections, t.section)
		for _, k := range t.keys {
			searchedKeys = append(searchedKeys, k.Name)
		}
	}
	if owner := sectionWithKey(key); owner != "" {
		searched := strings.Join(searchedSections, " or ")
		return &Error{
			Where: where,
			What:  fmt.Sprintf("%s is a %s setting, not one of %s", key, owner, searched),
			Hint:  "leave it out here, or set it for the " + owner,
		}
	}
	return unknownError(where, "setting", key, typo.Nearest(key, searchedKeys))
}

// sectionWithKey returns the first section that has the key, loaded or not, or "" if there is none.
func sectionWithKey(key string) string {
	for _, t := range tables() {
		if t.find(key) != nil {
			return t.section
		}
	}
	return ""
}

// unknownError returns the error for an unknown name. kind is "setting" or "variable". nearest is
// an optional suggestion.
func unknownError(where, kind, name, nearest string) error {
	e := &Error{
		Where: where,
		What:  fmt.Sprintf("unknown %s %q", kind, name),
		Hint:  "see all settings with latencydemo --dry-run",
	}
	if nearest != "" {
		e.What += fmt.Sprintf(" (nearest: %s)", nearest)
		e.Hint = fmt.Sprintf("did you mean %s?", nearest)
	}
	return e
}
