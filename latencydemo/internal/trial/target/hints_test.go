package target

import (
	"fmt"
	"strings"
	"testing"

	"felix/client"
)

// If a limit of the broker refuses a client, the hint must name the setting to raise.
func TestHintForALimit(t *testing.T) {
	err := fmt.Errorf("127.0.0.1:5000: %w", &client.LimitError{Message: "max connections per address exceeded"})
	if hint := HintFor(err); !strings.Contains(hint, "max_conns_per_addr") {
		t.Errorf("hint for %v: %q, want the setting's name", err, hint)
	}
}
