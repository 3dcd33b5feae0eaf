package measure_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

type sorted struct{ Delivered, Strangers, Foreign, Corrupt uint64 }

var withReplies = &stamped.Tags{First: tag, Count: 2}

func sortWith(t *testing.T, shared *stamped.Tags, f *stamped.Filler, messages ...[]byte) sorted {
	t.Helper()
	r, err := measure.NewReceiver(measure.ReceiverConfig{
		Tag: tag, Shared: shared, Publishers: 1, PayloadLen: f.Len(), Fillers: []*stamped.Filler{f},
	})
	if err != nil {
		t.Fatal(err)
	}
	r.Mark(start)
	r.RecordBatch(messages, start)
	got := r.Result()
	return sorted{got.Delivered, got.Strangers, got.Foreign, got.Corrupt}
}

func filledBy(f *stamped.Filler, s stamped.Stamp) []byte {
	p := make([]byte, f.Len())
	s.Phase, s.Intended, s.Sent = stamped.PhaseMeasure, start, start
	s.Put(p)
	f.Fill(p)
	return p
}

func TestStrangersAreToldFromFaults(t *testing.T) {
	f := stamped.NewFiller(1, 64)
	ours := filledBy(f, stamped.Stamp{Tag: tag})
	flipped := func(at int) []byte {
		p := slices.Clone(ours)
		p[at] ^= 0x40
		return p
	}
	stranger, foreign, corrupt := sorted{Strangers: 1}, sorted{Foreign: 1}, sorted{Corrupt: 1}
	for name, tt := range map[string]struct {
		payload     []byte
		shared, own sorted
	}{
		"ours":               {ours, sorted{Delivered: 1}, sorted{Delivered: 1}},
		"a marker":           {measure.Marker(0), sorted{}, sorted{}},
		"empty":              {nil, stranger, corrupt},
		"short":              {[]byte("hello"), stranger, corrupt},
		"long":               {make([]byte, 4096), stranger, foreign},
		"of another run":     {filledBy(f, stamped.Stamp{Tag: tag + 2}), stranger, foreign},
		"our reply":          {filledBy(f, stamped.Stamp{Tag: tag + 1}), foreign, foreign},
		"of another stream":  {filledBy(f, stamped.Stamp{Tag: tag, Stream: 1}), foreign, foreign},
		"of no publisher":    {filledBy(f, stamped.Stamp{Tag: tag, Publisher: 1}), foreign, foreign},
		"under a wrong name": {stamped.Misaddressed, foreign, foreign},
		"wrapped":            {append([]byte("body="), ours...), foreign, foreign},
		"damaged in the tag": {flipped(0), foreign, foreign},
		"damaged phase":      {flipped(stamped.PhaseSeqOffset), corrupt, corrupt},
		"damaged body":       {flipped(63), corrupt, corrupt},
		"cut after the tag":  {ours[:4], corrupt, corrupt},
	} {
		got := []sorted{sortWith(t, withReplies, f, tt.payload), sortWith(t, nil, f, tt.payload)}
		if diff := cmp.Diff([]sorted{tt.shared, tt.own}, got); diff != "" {
			t.Errorf("%s, on a shared stream and on our own (-want +got):\n%s", name, diff)
		}
	}
}

// Another run may have the same seed, and with some contents even the same bodies.
func TestNoStrangerIsTakenForOurs(t *testing.T) {
	content := func(c stamped.Content) *stamped.Filler {
		c.MinLen, c.MaxLen = 64, 64
		return stamped.NewContentFiller(1, c)
	}
	for name, f := range map[string]*stamped.Filler{
		"no body":         stamped.NewFiller(1, stamped.StampLen),
		"one byte":        stamped.NewFiller(1, stamped.StampLen+1),
		"random":          stamped.NewFiller(1, 64),
		"zeros":           content(stamped.Content{}),
		"one random byte": content(stamped.Content{Random: 0.03}),
		"a pool":          content(stamped.Content{Random: 1, Pool: 2}),
		"a file":          content(stamped.Content{Fixed: make([]byte, 64)}),
	} {
		var messages [][]byte
		source := rand.NewChaCha8([32]byte{})
		for seq := range uint64(2000) {
			noise := make([]byte, seq%100)
			_, _ = source.Read(noise) // it never fails
			messages = append(messages, noise, filledBy(f, stamped.Stamp{Tag: tag - 1, Seq: seq}))
		}
		if diff := cmp.Diff(sorted{Strangers: uint64(len(messages))}, sortWith(t, withReplies, f, messages...)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestDropsMayIncludeStrangers(t *testing.T) {
	for strangers, want := range map[uint64]int{0: 1, 5: 0} {
		l := measure.Ledger{Subscribers: []measure.SubscriberAccount{{Overreported: 3, Result: measure.ReceiverResult{Strangers: strangers}}}}
		if got := l.Faults(false); len(got) != want {
			t.Errorf("with %d strangers: faults %v, want %d", strangers, got, want)
		}
	}
}

// Whichever byte a server changes, the message is neither delivered nor taken for somebody else's.
func TestEveryByteOfAFormIsChecked(t *testing.T) {
	const order = `{"id": "{stamp}", "ref": "{stamp}", "total": 12.5}`
	for _, file := range []string{order, "{stamp}", "\x00\x00\x00\x00\x01\x02\x02\x02\x02\x80\x01{stamp}"} {
		form := stamped.NewForm([]byte(file), "{stamp}")
		f := stamped.NewContentFiller(1, stamped.Content{Form: form})
		ours, ofAnotherRun := filledBy(f, stamped.Stamp{Tag: tag}), filledBy(f, stamped.Stamp{Tag: tag + 9})
		got := sortWith(t, withReplies, f, ours, form.Wrap(measure.Marker(0)), []byte(file), ofAnotherRun, stamped.Misaddressed,
			ours[:len(ours)-1], append([]byte(" "), ours...))
		if diff := cmp.Diff(sorted{Delivered: 1, Strangers: 2, Foreign: 1, Corrupt: 2}, got); diff != "" {
			t.Errorf("%q: (-want +got)\n%s", file, diff)
		}
		for bit := range 8 * len(ours) {
			damaged := slices.Clone(ours)
			damaged[bit/8] ^= 1 << (bit % 8)
			if got := sortWith(t, withReplies, f, damaged); got.Foreign+got.Corrupt != 1 {
				t.Errorf("%q counts as %+v", damaged, got)
			}
		}
	}
}

func TestOfBench(t *testing.T) {
	stampOf := func(intended, sent time.Duration) []byte {
		payload := make([]byte, stamped.StampLen)
		stamped.Stamp{Tag: 9, Phase: stamped.PhaseMeasure, Intended: int64(intended), Sent: int64(sent)}.Put(payload)
		return payload
	}
	const sinceEpoch = 57 * 365 * 24 * time.Hour
	text := stamped.NewForm([]byte(`{"id": "?"}`), "?").Wrap(stampOf(time.Hour, time.Hour))
	for name, tt := range map[string]struct {
		payload []byte
		want    bool
	}{
		"a stamp":             {stampOf(time.Hour, time.Hour+time.Second), true},
		"a text stamp":        {text, true},
		"a probe of a path":   {append(measure.Marker(0), "path-1"...), true},
		"two small numbers":   {stampOf(5, 7), false},
		"two dates":           {stampOf(sinceEpoch, sinceEpoch), false},
		"two distant numbers": {stampOf(time.Hour, 100*time.Hour), false},
		"a negative number":   {stampOf(math.MinInt64, time.Hour), false},
		"empty":               {nil, false},
	} {
		if got := measure.OfBench(tt.payload); got != tt.want {
			t.Errorf("%s: %t, want %t", name, got, tt.want)
		}
	}
}
