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

// This file parses and formats lists, numbers, durations and sizes, as they appear in flags, YAML
// files and JSON results. A parse error says what was expected; the caller adds the flag or position.

// splitList splits "A,B" or "A+B". The plus form is needed inside the --set and --only flags, where
// a comma already separates alternative values.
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
	isCanonical := strconv.FormatInt(n, 10) == s
	if err != nil || !isCanonical || n < minimum {
		return 0, fmt.Errorf("want a whole number, at least %d", minimum)
	}
	return n, nil
}

// parseDuration parses a duration of at least minimum. It rejects a leading plus sign.
func parseDuration(s string, minimum time.Duration) (time.Duration, error) {
	d, err := time.ParseDuration(s)
	isZero := err == nil && d == 0
	if isZero && minimum > 0 {
		return 0, errors.New("want a duration of more than 0")
	}
	if err != nil || d < minimum || strings.HasPrefix(s, "+") {
		return 0, errors.New("want a duration, as 500ms, 10s or 2m")
	}
	return d, nil
}

// shortDuration formats a duration in ASCII, such as "50us".
func shortDuration(d time.Duration) string { return strings.Replace(d.String(), "µ", "u", 1) }

// decimalSizeUnits are the units of size that are powers of 1,000.
var decimalSizeUnits = []struct {
	name  string
	bytes int64
}{
	{"GB", 1e9},
	{"MB", 1e6},
	{"kB", 1e3},
}

// shortSize returns the shortest text that settings.ParseSize parses as exactly this size: "1MiB"
// for 1,048,576 bytes, but "1MB" for 1,000,000.
func shortSize(bytes int64) string {
	shortest := settings.FormatSize(bytes) // in powers of 1,024
	for _, unit := range decimalSizeUnits {
		if bytes%unit.bytes != 0 {
			continue
		}
		text := strconv.FormatInt(bytes/unit.bytes, 10) + unit.name
		if len(text) < len(shortest) {
			shortest = text
		}
	}
	return shortest
}

// MB formats bytes in units of 10^6, which the bench uses for all rates.
func MB(bytes int64) string { return fmt.Sprintf("%.1f MB", float64(bytes)/1e6) }
