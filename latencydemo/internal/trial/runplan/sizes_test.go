package runplan

import (
	"testing"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
)

func TestPausesAreNoIdleness(t *testing.T) {
	for _, tt := range []struct {
		stall, slow string
		want        time.Duration
	}{
		{"", "", 0},
		{"0:1s:7s", "", 7 * time.Second},
		{"", "*:64KiB", time.Second}, // a frame of 64 KiB
		{"0:1s:7s", "*:8KiB", 8 * time.Second},
		{"", "*:1", time.Hour},
	} {
		c := workload.Case{Payload: 256}
		for text, v := range map[string]interface{ Set(string) error }{tt.stall: &c.Stall, tt.slow: &c.Slow} {
			if text == "" {
				continue
			}
			if err := v.Set(text); err != nil {
				t.Fatal(err)
			}
		}
		if got := planOf(t, c).LongestPause(); got != tt.want {
			t.Errorf("stall %q, slow %q: %v, want %v", tt.stall, tt.slow, got, tt.want)
		}
	}
}

// At 1 Mbit/s, the ten copies of a batch take 21 s, and none of them is whole before that.
func TestTimeOnALinkIsNoIdleness(t *testing.T) {
	c := workload.Case{Payload: 4096, Batch: 64, Fanout: 10, Link: levels.Link{Rate: 1e6}}
	if got := planOf(t, c).LongestPause(); got < 21*time.Second || got > time.Minute {
		t.Errorf("%v, want 21 s or somewhat more", got)
	}
}

func TestFloodIsLedOnlyIfWeSizeIt(t *testing.T) {
	p := planOf(t, workload.Case{Payload: 4096, Batch: 64, Fanout: 10, Link: levels.Link{Rate: 10e6}})
	p.Sizes.Total, p.Sizes.Duration = 0, 0
	if p.Led() == nil || p.Sizing(nil).NeedBytes() > 0 {
		t.Errorf("led by %v, and needs %d B; want a lead, and no more bytes than outweigh it", p.Led(), p.Sizing(nil).NeedBytes())
	}
	if p.Sizes.Duration = time.Minute; p.Led() != nil {
		t.Error("a flood of the user's length is led")
	}
}
