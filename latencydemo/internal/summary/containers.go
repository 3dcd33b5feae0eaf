package summary

import (
	"fmt"
	"strings"

	"felix/internal/small/optional"
	"felix/internal/small/quantity"
)

// containers adds a line for each container of the server.
func (s *summary) containers() {
	for _, c := range optional.OrZero(s.run.ServerSet).Containers {
		parts := []string{c.Name + " of " + c.ImageWithDigest()}
		if c.LimitCores > 0 {
			parts = append(parts, fmt.Sprintf("a quota of %.3g CPUs", c.LimitCores))
		}
		if c.CPUs != "" {
			parts = append(parts, "on CPU "+c.CPUs)
		}
		if c.MemoryBytes > 0 {
			parts = append(parts, "at most "+quantity.FormatSize(c.MemoryBytes))
		}
		s.Line("container", "%s", strings.Join(parts, ", "))
	}
}
