package workload

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/settings"
)

// This file parses and formats lists, numbers, durations and sizes, as they appear in flags, YAML files and JSON results.

// splitList splits "A,B" or "A+B". The plus form is needed inside the --set and --only flags, where a comma already
// separates alternative values.
func splitList(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == '+' })
}

// joinList returns the items as "A,B".
func joinList[T fmt.Stringer](all []T) string {
	texts := make([]string, len(all))
	for i, v := range all {
		texts[i] = v.String()
	}
	return strings.Join(texts, ",")
}

// parseList parses the items in s and appends them to a copy of existing.
func parseList[T any](existing []T, s string, parse func(string) (T, error)) ([]T, error) {
	items := splitList(s)
	if len(items) == 0 {
		return nil, errors.New("want at least one")
	}
	all := slices.Clone(existing)
	for _, item := range items {
		v, err := parse(item)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", item, err)
		}
		all = append(all, v)
	}
	return all, nil
}

// parseNumber parses a decimal integer of at least minimum. It rejects plus signs and leading zeros.
func parseNumber(s string, minimum int64) (int64, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || strconv.FormatInt(n, 10) != s || n < minimum {
		return 0, fmt.Errorf("want a whole number, at least %d", minimum)
	}
	return n, nil
}

// parseDuration parses a duration of at least minimum. It rejects a leading plus sign.
func parseDuration(s string, minimum time.Duration) (time.Duration, error) {
	d, err := time.ParseDuration(s)
	if err == nil && d == 0 && minimum > 0 {
		return 0, errors.New("want a duration of more than 0")
	}
	if err != nil || d < minimum || strings.HasPrefix(s, "+") {
		return 0, errors.New("want a duration, as 500ms, 10s or 2m")
	}
	return d, nil
}

// shortDuration formats a duration in ASCII, such as "50us".
func shortDuration(d time.Duration) string { return strings.Replace(d.String(), "µ", "u", 1) }

// shortSize returns the shortest text that settings.ParseSize parses as n. It may use powers of 1,024 or 1,000.
func shortSize(n int64) string {
	best := settings.FormatSize(n)
	for _, u := range []struct {
		bytes int64
		name  string
	}{{1e9, "GB"}, {1e6, "MB"}, {1e3, "kB"}} {
		if text := strconv.FormatInt(n/u.bytes, 10) + u.name; n%u.bytes == 0 && len(text) < len(best) {
			best = text
		}
	}
	return best
}
