package runrecord_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
)

func TestHostsDifferOnlyInWhatBothKnow(t *testing.T) {
	const old, milan, turin = `{"cpu": "AMD EPYC"}`, `{"cpu_model": "family 25 model 1"}`, `{"cpu_model": "family 26 model 2"}`
	on := func(fingerprint string, facts ...string) *runrecord.Record {
		r := &runrecord.Record{}
		for _, f := range facts {
			r.Machines = append(r.Machines, runrecord.Machine{Host: runrecord.Host{Fingerprint: fingerprint, Facts: []byte(f)}})
		}
		r.Host = r.Machines[0].Host
		return r
	}
	for _, tt := range []struct {
		name string
		a, b *runrecord.Record
		same bool
	}{
		{"one model", on("a", milan), on("a", milan), true},
		{"two models", on("a", milan), on("a", turin), false},
		{"an older record", on("a", old), on("a", turin), true},
		{"a record without facts", on("a", ""), on("a", turin), true},
		{"two fingerprints", on("a", milan), on("b", milan), false},
		{"the second machine differs", on("a", milan, milan), on("a", milan, turin), false},
		{"an older record of two machines", on("a", old, old), on("a", milan, turin), true},
	} {
		a, b := tt.a.HostID(), tt.b.HostID()
		forth, back := runrecord.HostSet{}, runrecord.HostSet{}
		got := []bool{a.Same(b), b.Same(a), forth.Key(a) == forth.Key(b), back.Key(b) == back.Key(a)}
		if diff := cmp.Diff([]bool{tt.same, tt.same, tt.same, tt.same}, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestHostNamesItsCPUModel(t *testing.T) {
	for facts, want := range map[string]string{
		`{"cpu": "AMD EPYC", "cores": 2}`:                                                        "AMD EPYC, 2 cores",
		`{"cpu": "AMD EPYC", "cpu_model": "family 25 model 1", "cores": 2}`:                      "AMD EPYC family 25 model 1, 2 cores",
		`{"cpu": "arm implementer 0x41 part 0xd0c", "cpu_model": "implementer 0x41 part 0xd0c"}`: "arm implementer 0x41 part 0xd0c",
	} {
		h := runrecord.Host{Facts: []byte(facts)}
		if diff := cmp.Diff(want, h.String()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", facts, diff)
		}
	}
}
