package settings

import (
	"fmt"
	"slices"
	"strings"
)

// Error describes an invalid setting: where it was given, what is wrong and how to fix it. Commands print Error() on one
// line and Hint on the next.
type Error struct {
	Where string // optional position, for example "broker.yaml:3", "environment" or "--set subscriber_queue_capacity"
	What  string // the problem
	Hint  string // optional advice on how to fix the problem
	Err   error  // optional underlying error
}

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

func (e *Error) Error() string {
	if e.Where == "" {
		return e.What
	}
	return fmt.Sprintf("%s: %s", e.Where, e.What)
}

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
	return unknownError(where, "setting", key, Nearest(key, searchedKeys))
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

// Nearest returns the candidate that word most likely misspells, for "did you mean" suggestions. It
// returns "" if no candidate is similar enough.
//
// It allows one edit per three characters of word, and at least one edit. Case is ignored, and '-'
// equals '_'. Ties go to the candidate that sorts first.
func Nearest(word string, candidates []string) string {
	const charsPerEdit = 3
	typed := normalise(word)
	maxEdits := max(1, len(typed)/charsPerEdit)
	best := ""
	bestDistance := maxEdits + 1
	for _, candidate := range slices.Sorted(slices.Values(candidates)) {
		distance := editDistance(typed, normalise(candidate), bestDistance)
		if distance < bestDistance {
			best = candidate
			bestDistance = distance
		}
	}
	return best
}

func normalise(s string) string { return strings.ReplaceAll(strings.ToLower(s), "-", "_") }

// editDistance returns the number of edits that turn a into b, capped at limit. An edit inserts,
// deletes or replaces a byte, or swaps two adjacent bytes. This is known as the optimal string
// alignment distance.
func editDistance(a, b string, limit int) int {
	lengthGap := max(len(a)-len(b), len(b)-len(a))
	if lengthGap >= limit { // each byte of the gap takes an edit
		return limit
	}

	// dist[i][j] is the distance between a[:i] and b[:j]. If one is empty, it is the other's length.
	dist := make([][]int, len(a)+1)
	for i := range dist {
		dist[i] = make([]int, len(b)+1)
		dist[i][0] = i
	}
	for j := range dist[0] {
		dist[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			byDeleting := dist[i-1][j] + 1
			byInserting := dist[i][j-1] + 1
			byReplacing := dist[i-1][j-1]
			if a[i-1] != b[j-1] {
				byReplacing++
			}
			dist[i][j] = min(byDeleting, byInserting, byReplacing)
			if endsSwapped(a[:i], b[:j]) {
				bySwapping := dist[i-2][j-2] + 1
				dist[i][j] = min(dist[i][j], bySwapping)
			}
		}
	}
	return min(dist[len(a)][len(b)], limit)
}

// endsSwapped reports whether a and b end in the same two bytes in opposite order, like "ab" and
// "ba".
func endsSwapped(a, b string) bool {
	if len(a) < 2 || len(b) < 2 {
		return false
	}
	endA, endB := a[len(a)-2:], b[len(b)-2:]
	return endA[0] == endB[1] && endA[1] == endB[0]
}
