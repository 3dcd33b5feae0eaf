package options

import (
	"errors"
	"strings"
	"testing"

	"felix/internal/cli"
)

func TestOriginalFlagsAreRefusedWithAdvice(t *testing.T) {
	for flag, want := range map[string]string{
		"--all":                      "matrix run",
		"--sub-shared-thread":        "--procs 1",
		"--sub-delivery-shaping-off": "event_batch_max_delay_us=0",
		"--pub-stream-count=many":    "--pub-stream-count many: ",
	} {
		_, err := Parse([]string{"--binary", flag}, nil)
		if usage, ok := errors.AsType[*cli.UsageError](err); !ok || !strings.Contains(usage.Error()+usage.Hint, want) {
			t.Errorf("%s: error %v, want %q in it or in its hint", flag, err, want)
		}
	}
}
