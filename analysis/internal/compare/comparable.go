package compare

import (
	"strings"

	"felix/internal/cells"
)

// whyNotJudged returns the reason why the ratio of the two cells must not be called better or worse,
// or "" if the cells are comparable. They are comparable if both ran on the same host, and neither an
// instrument, such as a profiler, nor a build flag distorted their figures.
func (m *Matched) whyNotJudged() string {
	base, head := m.Base, m.Head
	switch {
	case base.Host == "" || head.Host == "":
		return "a host is not known"
	case base.Host != head.Host:
		return "hosts differ"
	case len(base.Perturbed) > 0 || len(head.Perturbed) > 0:
		return "perturbed by instruments"
	}
	return describeDistortingFlags(base, head)
}

// describeDistortingFlags returns a text such as "built with race", or "" if both builds are plain.
func describeDistortingFlags(base, head *cells.Cell) string {
	baseFlags, headFlags := distortingFlags(base), distortingFlags(head)
	switch {
	case baseFlags == "" && headFlags == "":
		return ""
	case baseFlags == "" || baseFlags == headFlags:
		return "built with " + headFlags
	case headFlags == "":
		return "built with " + baseFlags
	}
	return "built with " + baseFlags + " or " + headFlags
}

// distortingFlags names the build flags that distort figures, as "race+coverage", or returns "".
func distortingFlags(c *cells.Cell) string {
	return strings.Join(cells.DistortingFlags(&c.Build), "+")
}
