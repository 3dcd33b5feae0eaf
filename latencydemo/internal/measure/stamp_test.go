package measure_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math"
	"testing"

	"felix/latencydemo/internal/measure"
)

func TestStampLayout(t *testing.T) {
	s := measure.Stamp{
		Tag: 0x01020304, Publisher: 0xa0506, Stream: 0x90708, Phase: measure.PhaseMeasure,
		Seq: 0x0a0b0c0d0e0f, Intended: 0x1112131415161718, Sent: 0x2122232425262728,
	}
	got := make([]byte, measure.StampLen)
	s.Put(got)
	const want = "0102030405060708" + "02a90a0b0c0d0e0f" + "1112131415161718" + "2122232425262728"
	if h := hex.EncodeToString(got); h != want {
		t.Errorf("stamp = %s, want %s", h, want)
	}
}

func TestStampRoundTrip(t *testing.T) {
	for _, s := range []measure.Stamp{
		{Phase: measure.PhaseWarmup},
		{Tag: math.MaxUint32, Publisher: 1<<20 - 1, Stream: 1<<20 - 1, Phase: measure.PhaseMeasure, Seq: measure.MaxSeq, Intended: math.MaxInt64, Sent: math.MinInt64},
	} {
		b := make([]byte, measure.StampLen+3)
		s.Put(b)
		got, err := measure.ParseStamp(b)
		if err != nil || got != s {
			t.Errorf("ParseStamp = %+v, %v, want %+v", got, err, s)
		}
	}
}

func TestParseStampRefuses(t *testing.T) {
	for n := range measure.StampLen {
		if _, err := measure.ParseStamp(make([]byte, n)); !errors.Is(err, measure.ErrStampShort) {
			t.Errorf("%d bytes: %v, want %v", n, err, measure.ErrStampShort)
		}
	}
	for _, phase := range []byte{0, 3, 255} {
		b := make([]byte, measure.StampLen)
		b[3], b[8] = 9, phase
		s, err := measure.ParseStamp(b)
		if !errors.Is(err, measure.ErrStampPhase) {
			t.Errorf("phase %d: %v, want %v", phase, err, measure.ErrStampPhase)
		}
		if s.Tag != 9 {
			t.Errorf("phase %d: tag = %d, want 9, so that a foreign stamp can be told", phase, s.Tag)
		}
	}
}

func FuzzParseStamp(f *testing.F) {
	f.Add(make([]byte, measure.StampLen))
	f.Add(bytes.Repeat([]byte{2}, measure.StampLen))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := measure.ParseStamp(b)
		if err != nil {
			return
		}
		again := make([]byte, measure.StampLen)
		s.Put(again)
		if !bytes.Equal(again, b[:measure.StampLen]) {
			t.Errorf("%x encodes as %x", b[:measure.StampLen], again)
		}
	})
}
