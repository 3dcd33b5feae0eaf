package workload

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestFaultSet(t *testing.T) {
	for text, want := range map[string]string{
		"none":                             "none",
		"kill":                             "at=10s,kill",
		" KILL , At = 1 min ":              "at=1m0s,kill",
		"at=2s+kill+down=500ms":            "at=2s,kill,down=500ms",
		"at=2s,kill,down=0s":               "at=2s,kill",
		"at=2s, run= ssh a 'x,y; run=z+1'": "at=2s,run=ssh ***7aa0f48dc605",

		"":                        "want either kill or run=COMMAND",
		"at=2s":                   "want either kill or run=COMMAND",
		"kill,run=true":           "want either kill or run=COMMAND",
		"at=10,kill":              `"at=10": `,
		"at=0s,kill":              "more than 0",
		"at=1s,at=2s,kill":        "given twice",
		"at=25h,kill":             "want at most",
		"kill=yes":                "want at=TIME, kill",
		"down=1s,run=true":        "down belongs to kill",
		"run=":                    "want a shell command",
		"run=rm·a":                "write the space",
		"run=a\nb":                "want a shell command",
		"run=./restart,at=5s":     "must come last",
		"run=" + longFaultCommand: "at most 1000 bytes",
	} {
		var f Fault
		if err := f.Set(text); err == nil && f.String() != want || err != nil && (f.Planned() || !strings.Contains(err.Error(), want)) {
			t.Errorf("%.40q: got %v and error %v, want %q", text, f, err, want)
		}
		var again Fault
		if err := again.Set(f.String()); err != nil || again != f {
			t.Errorf("%v is read again as %v, with error %v", f, again, err)
		}
	}
}

var longFaultCommand = strings.Repeat("x", maxFaultCommand+1)

// Whatever parse accepts, it reads again from text. A digest of each command would take minutes.
func TestFaultRoundTrips(t *testing.T) {
	pieces := []string{"at=", "down=", "run=", "kill", "none", ",", ",", "+", " ", "=", "1s", "1.5ms", "0", "'", "ü", "\xff"}
	random := rand.New(rand.NewPCG(1, 2))
	accepted := 0
	for range 100_000 {
		text := ""
		for range 1 + random.IntN(8) {
			text += pieces[random.IntN(len(pieces))]
		}
		var f, again Fault
		if f.parse(text) != nil {
			continue
		}
		accepted++
		if err := again.parse(f.text()); err != nil || again != f {
			t.Fatalf("%q is %#v, and %q is %#v: %v", text, f, f, again, err)
		}
	}
	if accepted < 1000 {
		t.Errorf("only %d texts were accepted", accepted)
	}
}

func TestFaultNeedsACaseThatShowsIt(t *testing.T) {
	kill, run := Fault{At: time.Second}, Fault{At: time.Second, Run: `restart --password "$PW"`}
	for _, tt := range []struct {
		c    Case
		want string
	}{
		{Case{Fault: kill}, ""},
		{Case{Fault: kill, Rate: 100, Batch: 8, Topology: TopologySplit}, ""},
		{Case{Fault: run, Topology: TopologyExternal}, ""},
		{Case{Fault: kill, Topology: TopologyExternal}, "no server to kill"},
		{Case{Fault: kill, Topology: TopologyInprocess}, "no server to kill"},
		{Case{Fault: kill, Load: LoadSaturate}, "needs --rate"},
		{Case{Fault: kill, Rate: 100, Ramp: Ramp(time.Second)}, "cannot be used with --ramp"},
		{Case{Fault: kill, Probe: ProbeRelay, Rate: 100}, "cannot be used with probe"},
		{Case{Fault: Fault{At: time.Second, Run: "restart --password s3cret"}}, ""},
	} {
		c, err := tt.c.Resolve()
		if (err == nil) != (tt.want == "") || err != nil && (!strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "s3cret")) {
			t.Errorf("%s: error %v, want %q", c.Key(), err, tt.want)
		}
		if err == nil && c.CanTakeTurns() {
			t.Errorf("%s can take turns", c.Key())
		}
	}
}

// Tables, charts, exports and comparisons split keys at spaces, and would take the words of a command for factors.
func TestFaultIsOneWordOfTheKey(t *testing.T) {
	c := Case{Fault: Fault{At: time.Second, Run: "ssh n1 restart  payload=1"}}
	if want := "fault=at=1s,run=ssh·***06007762a5ed"; !slices.Contains(strings.Fields(c.Key()), want) {
		t.Errorf("the key %q lacks %q", c.Key(), want)
	}
}
