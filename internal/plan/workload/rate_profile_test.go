package workload_test

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
)

func withRate(t *testing.T, rate string, flags ...string) workload.Case {
	t.Helper()
	return fromFlags(t, append([]string{"--rate", rate}, flags...))
}

func TestSpellingsOfARateProfile(t *testing.T) {
	for typed, want := range map[string]string{
		"100:3s,2000:1s":               "100:3s,2000:1s",
		"100:3s+2k:1000ms":             "100:3s,2000:1s",
		" 100 : 3 s , 2k/s : 1 sec , ": "100:3s,2000:1s",
		"0/s:1h,20k:1 min 30 s,0:60s":  "0:1h,20000:1m30s,0:1m",
		"1,000,000:1s,1e+06:1s+0.5:2m": "1000000:1s,1000000:1s,0.5:2m",
		"1,000,000":                    "1e+06",
	} {
		if c := withRate(t, typed); !strings.Contains(c.Key(), " rate="+want+" ") {
			t.Errorf("%q has the key %q, want the rate %s", typed, c.Key(), want)
		}
	}
}

func TestBadRateProfiles(t *testing.T) {
	for flags, want := range map[string]string{
		"rate=0:1s,0:2s":                         "no step publishes anything",
		"rate=500:10s":                           "give its time as --duration",
		"rate=100:3,2000:1":                      "write 3ms, 3s or 3min",
		"rate=100:1,5s,2000:1s":                  "write 1.5s",
		"rate=2,000:1s,5:1s":                     "write 2000 or 2.000",
		"rate=100:3s 2000:1s":                    "with commas between steps",
		"rate=100:3s,2000":                       `step "2000": want RATE:TIME`,
		"rate=-5:3s,2000:1s":                     "0 or more",
		"rate=max:3s,2000:1s":                    "0 or more",
		"rate=100:0s,2000:1s":                    "more than 0",
		"rate=100:1ms,2000:1s":                   "want a time of 10ms to 168h",
		"rate=1e300:1s,1:1s":                     "want 0, or",
		"rate=" + strings.Repeat("1:1s,", 49):    "at most 48",
		"rate=1:1s,2:1s;ramp=1s":                 "cannot be used with --ramp",
		"rate=1:1s,2:1s;tenants=a:1":             "cannot be used with --tenants",
		"rate=1:1s,2:1s;backlog=1MB":             "cannot be used with --backlog",
		"rate=1:1s,2:1s;load=closed":             "only with --load open",
		"rate=1:1s,2:1s;connect-rate=5;fanout=1": "cannot be used with --connect-rate",
	} {
		if _, err := runOf(flags); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", flags, err, want)
		}
	}
}

func TestALaterRateReplacesAProfile(t *testing.T) {
	if d := cmp.Diff(withRate(t, "500"), withRate(t, "1:1s,2:1s", "--rate", "500")); d != "" {
		t.Error(d)
	}
}

func TestWhatAProfileOffers(t *testing.T) {
	const s = time.Second
	c := withRate(t, "0:1s,100:3s,2000:1s,0:5s")
	got := []float64{
		c.Rate, c.PeakRate(), c.RateProfile.Cycle().Seconds(),
		c.RateAt(0), c.RateAt(s), c.RateAt(14 * s), c.RateAt(15 * s),
		c.OfferedBetween(-s, s), c.OfferedBetween(3*s, 4*s+s/2), c.OfferedBetween(5*s, 31*s),
		c.Due(0).Seconds(), c.Due(300).Seconds(), c.Due(1300).Seconds(), c.Due(2300).Seconds(),
	}
	want := []float64{230, 2000, 10, 0, 100, 2000, 0, 0, 1100, 4600, 1, 4, 4.5, 11}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

// All publishers together keep each step of each cycle to within one batch, and to within chance if the arrivals are random.
func TestSchedulesFollowAProfile(t *testing.T) {
	const cycles = 20
	for _, flags := range []string{"--batch 1", "--batch 7", "--publishers 1000", "--publishers 3 --batch 10", "--arrival poisson --publishers 50"} {
		c := withRate(t, "0:700ms,110:3s,2000:1.1s,0:10s", strings.Fields(flags)...)
		p := c.RateProfile
		var sent [cycles][4]float64
		for publisher := range c.Publishers {
			s := c.NewSchedule(publisher, 0, 1)
			for at := time.Duration(s.Next()); at < cycles*p.Cycle(); at = time.Duration(s.Next()) {
				sent[at/p.Cycle()][p.StepAt(at)] += float64(c.Batch)
			}
		}
		for cycle := range sent {
			for i, step := range p {
				allowed := min(step.Messages(), float64(c.Batch)-0.5)
				if c.Arrival == workload.ArrivalPoisson {
					allowed = 4 * math.Sqrt(step.Messages())
				}
				if math.Abs(sent[cycle][i]-step.Messages()) > allowed {
					t.Errorf("%s: %v messages in step %s of cycle %d", flags, sent[cycle][i], step, cycle)
				}
			}
		}
	}
}

// Whatever text is accepted means the same once it is printed, and has a schedule that moves on and shuns the silent steps.
func TestRandomTextsAsRateProfiles(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(usual []string) string {
		odd := []string{"", " ", ":", ",", "+", "-1", "1e999", "NaN", "max", "1,5", "\xff", "9999999h"}
		if r.IntN(20) == 0 {
			return odd[r.IntN(len(odd))]
		}
		return usual[r.IntN(len(usual))]
	}
	accepted := 0
	for range 3000 {
		text := ""
		for range 1 + r.IntN(4) {
			text += pick([]string{"0", "0.001", "3", "20k", "1e+06", "1,000,000", " 7 /s"}) + pick([]string{":", " : "}) +
				pick([]string{"10ms", "0.3s", "1 min", "1h0m5s", "168h"}) + pick([]string{",", "+", ", "})
		}
		var p workload.RateProfile
		if p.Set(text) != nil {
			continue
		}
		accepted++
		c := withRate(t, p.String())
		if d := cmp.Diff(p, c.RateProfile); d != "" {
			t.Fatalf("%q is printed as %q: %s", text, p, d)
		}
		n := r.Int64N(int64(3*c.OfferedBetween(0, p.Cycle())) + 1)
		due := c.Due(n)
		if c.RateAt(due) == 0 || c.Due(n+1) < due || math.Abs(c.OfferedBetween(0, due)-float64(n)) > 0.01 {
			t.Fatalf("%s: message %d is due at %v, after %v others", p, n, due, c.OfferedBetween(0, due))
		}
	}
	if accepted < 1000 {
		t.Errorf("only %d texts were accepted", accepted)
	}
}
