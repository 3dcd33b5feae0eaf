package cputime

import (
	"testing"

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
