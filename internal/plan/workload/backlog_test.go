package workload

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestBacklogRefusals(t *testing.T) {
	for want, c := range map[string]Case{
		"felix does not store":                       {Rate: 1000, Backlog: 1e9},
		"felix does not store messages":              {Backlog: 1e9},
		"cannot be used with --load closed":          {System: SystemJetStream, Load: LoadClosed, Backlog: 1e9},
		"without --rate cannot be used with --burst": {System: SystemJetStream, Burst: 9, Backlog: 1e9},
		"--backlog needs subscribers":                {System: SystemJetStream, NoSubscribers: true, Backlog: 1e9},
		"would take more than 7 days":                {System: SystemJetStream, Backlog: 1 << 60},
		"cannot be used with --ramp":                 {System: SystemJetStream, Rate: 1000, Ramp: 1e9, Backlog: 1e9},
		"want at least one batch":                    {System: SystemJetStream, Rate: 1000, Payload: 1000, Backlog: 999},
		"want at least one batch, 8msgs":             {System: SystemJetStream, Batch: 8, Backlog: -7},
		"want at most 9223372036854775msgs":          {System: SystemJetStream, Payload: 1000, Backlog: -1 << 62},
		"9msgs: felix does not store":                {Backlog: -9},
		"--backlog cannot be used with --ramp":       {System: SystemJetStream, Rate: 1000, Ramp: 1e9, Backlog: -9},
		"more than 7 days":                           {System: SystemJetStream, Rate: 1e-9, Backlog: 1 << 60},
	} {
		if _, err := c.Resolve(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// The gate asks for a saturating load in place of a flood, and must get the same case.
func TestConsumingAloneFloodsWithAcks(t *testing.T) {
	for _, load := range []Load{LoadAuto, LoadSaturate, LoadFlood} {
		for _, batch := range []int{1, 8} {
			c, err := Case{System: SystemJetStream, Load: load, Batch: batch, Payload: 100, Backlog: 1001}.Resolve()
			if err != nil || KindOf(&c) != ConsumeRun || c.Load != LoadFlood || c.Acks == AcksNone || c.MeasuresThroughput() {
				t.Errorf("%s: %s, %v", c.Key(), KindOf(&c).Name, err)
			}
			if n := c.Backlog.Messages(&c); n != 11 {
				t.Errorf("%s: %d messages, want 11", c.Key(), n)
			}
			if warming := Warming(c); warming.Backlog != 0 {
				t.Errorf("%s: a cold server is warmed with a backlog", c.Key())
			}
		}
	}
}

func TestBacklogParses(t *testing.T) {
	const refused = Backlog(7) // what Set must leave as it is
	for text, want := range map[string]Backlog{
		"none": 0, "0": 0, "6000": 6000, "1GB": 1e9, "64KiB": 64 << 10,
		"6000msgs": -6000, "6000 msgs": -6000, "1msg": -1, "6_000 Messages": -6000, "20kmsgs": -20e3, "1.5Mmsgs": -1.5e6, "1e3MSGS": -1000,
		"msgs": refused, "0msgs": refused, "-5msgs": refused, "-5000": refused, "1.5msgs": refused, "6,000msgs": refused, "5mmsgs": refused,
		"1KiBmsgs": refused, "5msgsmsgs": refused, "5msgs/s": refused, "99999999999999999999msgs": refused, "": refused,
	} {
		got, again := refused, refused
		err := got.Set(text)
		if diff := cmp.Diff(want, got); diff != "" || (err != nil) != (want == refused) {
			t.Errorf("%q: error %v; (-want +got):\n%s", text, err, diff)
		}
		if err == nil && (again.Set(got.String()) != nil || again != got) {
			t.Errorf("%q is printed as %q, which reads as %d", text, got, again)
		}
	}
}

// Keys and records know only bytes, so sessions stay comparable however the backlog was given.
func TestACountIsTheCaseOfItsBytes(t *testing.T) {
	var mix PayloadMix
	if err := mix.Set("100:50%,300:50%"); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		c     Case
		bytes Backlog
	}{
		{Case{Payload: 256}, 6000 * 256},
		{Case{Payload: 1000, Rate: 500, Streams: 4, Fanout: 2}, 6000 * 1000},
		{Case{Batch: 8}, 6000 * StampBytes},
		{Case{PayloadMix: mix}, 6000 * 200},
	} {
		resolve := func(b Backlog) Case {
			tt.c.System, tt.c.Backlog = SystemJetStream, b
			c, err := tt.c.Resolve()
			if err != nil {
				t.Fatal(err)
			}
			return c
		}
		want, got := resolve(tt.bytes), resolve(-6000)
		if diff := cmp.Diff(want.Key(), got.Key()); diff != "" || got.Backlog.Messages(&got) != 6000 {
			t.Errorf("%d messages, want 6000; key (-want +got):\n%s", got.Backlog.Messages(&got), diff)
		}
	}
}

func TestBacklogHint(t *testing.T) {
	for given, want := range map[Backlog]string{
		6000: "--backlog is in bytes, so 6000 is only 24 messages: for a count, write 6000msgs",
		0:    "", -20: "", 8 << 10: "", 100_000: "",
	} {
		if diff := cmp.Diff(want, BacklogHint(given, &Case{Payload: 256})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", given, diff)
		}
	}
}

func TestSmallSizesAreNotShownAsNothing(t *testing.T) {
	for bytes, want := range map[int64]string{0: "0.0 MB", 32: "32 B", 6144: "6.1 kB", 49_999: "50.0 kB", 50_000: "0.1 MB", 1e7: "10.0 MB"} {
		if diff := cmp.Diff(want, MB(bytes)); diff != "" {
			t.Errorf("%d (-want +got):\n%s", bytes, diff)
		}
	}
}
