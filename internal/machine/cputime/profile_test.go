package cputime

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/pprof/profile"
)

func TestSourceLine(t *testing.T) {
	for _, tt := range []struct{ function, file, want string }{
		{"felix/internal/felix/wire.(*Frame).Append", "/src/bench/internal/felix/wire/frame.go", "felix/internal/felix/wire/frame.go:7"},
		{"felix/broker.run", "felix/broker/stream.go", "felix/broker/stream.go:7"},
		{"felix/broker.run.All.func1", "/go/src/slices/iter.go", "/go/src/slices/iter.go:7"}, // an inlined closure
		{"example.com/broker.run", "/src/broker/run.go", "/src/broker/run.go:7"},
	} {
		if got := sourceLine(&profile.Function{Name: tt.function, Filename: tt.file}, 7); got != tt.want {
			t.Errorf("%s in %s: %s, want %s", tt.function, tt.file, got, tt.want)
		}
	}
}

// The cause of a hash for each message was once sha256.blockSHANI.
func TestCryptoCountsForItsCaller(t *testing.T) {
	p := &profile.Profile{
		SampleType: []*profile.ValueType{{Type: "samples", Unit: "count"}, {Type: "cpu", Unit: "nanoseconds"}},
		Sample:     []*profile.Sample{{Value: []int64{1, 1e7}}},
	}
	for i, name := range []string{"crypto/internal/fips140/sha256.block", "crypto/sha256.Sum256", "felix/broker.digest", "felix/broker.run"} {
		f := &profile.Function{ID: uint64(i + 1), Name: name}
		p.Function, p.Location = append(p.Function, f), append(p.Location, &profile.Location{ID: f.ID, Line: []profile.Line{{Function: f}}})
	}
	p.Sample[0].Location = p.Location
	data, err := encode(p)
	if err != nil {
		t.Fatal(err)
	}
	costs, err := ReadCosts(bytes.NewReader(data))
	if diff := cmp.Diff([]Spender{{"felix/broker.digest", Crypto}}, slices.Collect(maps.Keys(costs))); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}
