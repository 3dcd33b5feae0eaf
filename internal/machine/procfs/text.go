package procfs

import (
	"strconv"
	"strings"
)

// OnlyLinux is the reason why most values are missing on other systems.
const OnlyLinux = "known only on Linux"

// ErrorText returns the text of err with an absolute path. An fs.FS names its files without the
// leading slash.
func ErrorText(err error) string { return strings.ReplaceAll(err.Error(), "open ", "open /") }

// ParseKiB finds the line "key:   123 kB" in a /proc file and returns its value in bytes.
func ParseKiB(b []byte, key string) (uint64, bool) {
	const kibShift = 10
	const maxKiBBits = 64 - kibShift // the value in bytes must fit in 64 bits
	for line := range strings.Lines(string(b)) {
		name, value, ok := strings.Cut(line, ":")
		if !ok || name != key {
			continue
		}
		fields := strings.Fields(value)
		if len(fields) != 2 || fields[1] != "kB" {
			return 0, false
		}
		kib, err := strconv.ParseUint(fields[0], 10, maxKiBBits)
		return kib << kibShift, err == nil
	}
	return 0, false
}

// ParseCounters parses a file whose lines are a name and a number, such as "Udp6InErrors 7". It skips all other lines.
func ParseCounters(b []byte) map[string]uint64 {
	counters := map[string]uint64{}
	for line := range strings.Lines(string(b)) {
		if fields := strings.Fields(line); len(fields) == 2 {
			if n, err := strconv.ParseUint(fields[1], 10, 64); err == nil {
				counters[fields[0]] = n
			}
		}
	}
	return counters
}

// NoCount stands for a count that a file lacks.
const NoCount = -1

// NumberAt returns the field of text with the given index, or NoCount if that is no count.
func NumberAt(text string, index int) int64 {
	for field := range strings.FieldsSeq(text) {
		if index--; index >= 0 {
			continue
		}
		if n, err := strconv.ParseInt(field, 10, 64); err == nil && n >= 0 {
			return n
		}
		break
	}
	return NoCount
}

// NumberAfter returns the number that follows key in text, or NoCount.
func NumberAfter(text, key string) int64 {
	_, rest, _ := strings.Cut(text, key)
	return NumberAt(rest, 0)
}
