package workload

import (
	"math"
	"strings"
	"testing"
)

func TestWarmupIsACountOrATime(t *testing.T) {
	var z Sizes // each row replaces the one before
	for _, tt := range []struct{ text, want string }{
		{"30s", "--warmup 30s"}, {"500", "--warmup 500"}, {"1m", "--warmup 1m0s"}, {"1M", "--warmup 1000000"}, {"1min", "--warmup 1m0s"},
		{"auto", ""}, {"20k", "--warmup 20000"}, {"0", "--warmup 0"}, {"0s", "--warmup 0"},
	} {
		err := z.Set("warmup", tt.text)
		if got := strings.Join(z.Args(), " "); err != nil || got != tt.want || z.Warmup != nil && z.WarmupTime != 0 {
			t.Errorf("%s gives %q, %+v, error %v; want %q", tt.text, got, z, err, tt.want)
		}
	}
	for _, text := range []string{"-1", "-1s", "soon", "", "1.5"} {
		if err := z.Set("warmup", text); err == nil || !strings.Contains(err.Error(), "as 30s") {
			t.Errorf("%q: error %v, want one that names both forms", text, err)
		}
	}
}

func TestWarmingLoad(t *testing.T) {
	for _, tt := range []struct {
		c    Case
		load Load
		rate float64
	}{
		{Case{Rate: 10}, LoadOpen, 5000},
		{Case{Rate: 9000, Ramp: Ramp(1e9)}, LoadOpen, 9000},
		{Case{Rate: 10, Payload: 1e6}, LoadOpen, 20},
		{Case{Rate: 10, Payload: 100, Fanout: 100}, LoadOpen, 200},
		{Case{Load: LoadFlood}, LoadOpen, 5000},
		{Case{Burst: 100}, LoadOpen, 5000},
		{Case{Load: LoadSaturate}, LoadSaturate, 0},
		{Case{}, LoadClosed, 0},
	} {
		c, err := tt.c.Resolve()
		if err == nil {
			c, err = Warming(c).Resolve()
		}
		if err != nil || c.Load != tt.load || c.Rate != tt.rate || c.Ramp != 0 {
			t.Errorf("%s: error %v; want %v at %v messages/s", c.Key(), err, tt.load, tt.rate)
		}
	}
}

func TestWarmupBounds(t *testing.T) {
	for name, tt := range map[string]struct {
		c                  Case
		total, least, most int64
	}{
		"small messages":             {Case{Payload: 256}, 0, 500, 1 << 20},
		"a short run of them":        {Case{Payload: 256}, 100, 100, 1 << 18},
		"acks alone":                 {Case{Payload: 256, NoSubscribers: true}, 0, 500, math.MaxInt64},
		"writes alone":               {Case{Payload: 256, NoSubscribers: true, Acks: AcksNone}, 0, 1 << 16, math.MaxInt64},
		"a wide fanout":              {Case{Payload: 5000, Fanout: 2000}, 0, 26, 26},
		"a short run of it":          {Case{Payload: 5000, Fanout: 2000}, 10, 10, 10},
		"every publisher has a turn": {Case{Payload: 5000, Fanout: 2000, Publishers: 40}, 100, 26, 40},
		"a high rate keeps its time": {Case{Payload: 1 << 20, Rate: 1000}, 0, 256, 500},
		"thousands at a fixed rate":  {Case{Payload: 256, Rate: 5000, Publishers: 5000}, 0, 5000, 1 << 20},
		"a flood":                    {Case{Payload: 4096, Load: LoadFlood}, 0, 4096, math.MaxInt64},
		"a flood of a given size":    {Case{Payload: 4096, Load: LoadFlood}, 50_000, 4096, 50_000},
		"a saturating load":          {Case{Payload: 4096, Load: LoadSaturate}, 50_000, 500, math.MaxInt64},
	} {
		c, err := tt.c.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		if least, most := WarmupBounds(&c, tt.total); least != tt.least || most != tt.most {
			t.Errorf("%s: %d to %d messages, want %d to %d", name, least, most, tt.least, tt.most)
		}
	}
}
