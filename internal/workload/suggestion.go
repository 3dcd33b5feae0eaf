package workload

import (
	"fmt"
	"strings"

	"felix/internal/settings"
)

// withSuggestion appends a spelling suggestion to the error message, for example `unknown factor "paylod" (nearest:
// payload)`. It returns the message unchanged if no known name resembles unknownName.
func withSuggestion(message, unknownName string, known []string) string {
	suggestion := settings.Nearest(unknownName, known)
	if suggestion == "" {
		suggestion = findInOtherSection(unknownName, known)
	}
	if suggestion == "" {
		return message
	}
	return fmt.Sprintf("%s (nearest: %s)", message, suggestion)
}

// findInOtherSection handles a setting that was given with the wrong section: for "broker.KEY" it finds "client.KEY". It
// returns the first known name with a matching KEY, or "" if there is none.
func findInOtherSection(name string, known []string) string {
	_, key, hasSection := strings.Cut(name, ".")
	if !hasSection {
		return ""
	}
	for _, k := range known {
		if _, knownKey, ok := strings.Cut(k, "."); ok && knownKey == key {
			return k
		}
	}
	return ""
}
