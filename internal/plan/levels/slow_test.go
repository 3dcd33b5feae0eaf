package levels_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/levels"
	"felix/internal/small/quantity"
)

func TestSlowTellsTimesFromRates(t *testing.T) {
	for text, want := range map[string]string{ // the canonical text or, after "!", the end of the error
		"*:5ms": "*:5ms", "*:500us": "*:500us", "*:500µs": "*:500us", "*: 1.5 ms": "*:1.5ms", "*:5min": "*:5m0s", "3:1s": "0.3:1s",
		"*:5": "*:5", "*:5MB": "*:5MB", "*:5mb/s": "*:5MB", "*:5Mi": "*:5MiB",
		"*:5ms,0.1:1MB+0.2:1s": "*:5ms,0.1:1MB,0.2:1s",

		"*:5m":    "!write 5ms, 5min, 5MiB (x 1048576) or 5MB (x 1000000)",
		"*:5M":    "!write 5MiB (x 1048576) or 5MB (x 1000000)",
		"*:1,5ms": "!write 1.5ms or one of 1ms and 5ms",
		"*:5ms/s": "!16MiB or 10MB",
		"*:1.5":   "!as 5ms",
		"*:soon":  "!as 5ms",
		"*:0ms":   "!want 1us to 10min for each message",
		"*:-5ms":  "!want 1us to 10min for each message",
		"*:5ns":   "!want 1us to 10min for each message",
		"*:1h":    "!want 1us to 10min for each message",
		"5ms":     "!as 0.3:20MB",
	} {
		var slows levels.Slows
		err := slows.Set(text)
		if end, fails := strings.CutPrefix(want, "!"); fails {
			if err == nil || !strings.HasSuffix(err.Error(), end) {
				t.Errorf("Set(%q) = %v, want an error that ends with %q", text, err, end)
			}
		} else if err != nil || slows.String() != want {
			t.Errorf("Set(%q) = %s, %v, want %s", text, slows, err, want)
		}
	}
}

// Earlier releases read whatever follows the colon as a size.
func TestSlowsSurviveTheirTextAndNoTimeIsASize(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	units := []time.Duration{time.Microsecond, 1001 * time.Nanosecond, time.Millisecond, time.Second}
	for range 5000 {
		var want levels.Slows
		for range 1 + r.IntN(3) {
			s := levels.Slow{Which: levels.SubscriberSet{Stream: r.IntN(3), Index: r.IntN(4) - 1}}
			if r.IntN(2) == 0 {
				s.BytesPerSec = (1 + r.Int64N(1000)) * []int64{1, 1000, 1 << 20}[r.IntN(3)]
			} else {
				s.Time = time.Duration(1+r.IntN(600)) * units[r.IntN(len(units))]
			}
			_, amount, _ := strings.Cut(s.String(), ":")
			if _, err := quantity.ParseSize(amount); (err == nil) != (s.Time == 0) {
				t.Fatalf("%+v is written as %s, which as a size gives %v", s, amount, err)
			}
			want = append(want, s)
		}
		var got levels.Slows
		if err := got.UnmarshalText([]byte(want.String())); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Fatalf("%s: %s", want, d)
		}
	}
}
