package phrase_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/small/phrase"
)

func TestTimesOfARun(t *testing.T) {
	const ms = time.Millisecond
	for d, want := range map[time.Duration][3]string{
		0:                                 {"0.0 s", "0 us", "0:00"},
		3800 * ms:                         {"3.8 s", "3.80 s", "0:03"},
		59_940 * ms:                       {"59.9 s", "59.94 s", "0:59"},
		59_960 * ms:                       {"1:00", "59.96 s", "0:59"},
		1_963_500 * ms:                    {"32:43", "32:44", "32:43"},
		time.Hour - ms:                    {"59:59", "1:00:00", "59:59"},
		7*time.Hour + 130*time.Second:     {"7:02:10", "7:02:10", "7:02:10"},
		100*time.Hour + 5*time.Second + 1: {"100:00:05", "100:00:05", "100:00:05"},
	} {
		got := [3]string{phrase.Moment(int64(d)), phrase.Stretch(int64(d)), phrase.Stopwatch(int64(d))}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%v as moment, stretch and stopwatch (-want +got):\n%s", d, diff)
		}
	}
}
