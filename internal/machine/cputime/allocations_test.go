package cputime_test

import (
	"bytes"
	"runtime"
	"runtime/pprof"
	"strings"
	"testing"

	"felix/internal/machine/cputime"
)

//go:noinline
func cloneLarge(b []byte) []byte { return bytes.Clone(b) }

// The blocks are so large that Go samples each of them.
func TestAllocationsOfARealProfile(t *testing.T) {
	const block = 16 << 20
	var kept []byte
	for original, i := make([]byte, block), 0; i < 3; i++ {
		kept = cloneLarge(original)
	}
	runtime.GC()
	var file bytes.Buffer
	if err := pprof.Lookup("heap").WriteTo(&file, 0); err != nil {
		t.Fatal(err)
	}
	runtime.KeepAlive(kept)
	a, err := cputime.ReadAllocations(&file)
	if err != nil {
		t.Fatal(err)
	}
	const name = "felix/internal/machine/cputime_test.cloneLarge"
	allocated, live := a.Allocated[name], a.Live[name]
	if allocated == nil || allocated.Bytes < 3*block || live.Bytes != block || !strings.HasSuffix(live.Line, "allocations_test.go:14") {
		t.Errorf("allocated %+v, live %+v", allocated, live)
	}
}
