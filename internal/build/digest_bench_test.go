package build

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestBenchDigest(t *testing.T) {
	base := func() fstest.MapFS {
		return fstest.MapFS{
			"latencydemo/internal/measure/a.go":      {Data: []byte("a")},
			"latencydemo/internal/measure/b.go":      {Data: []byte("b")},
			"latencydemo/main.go":                    {Data: []byte("main")},
			"internal/transport/x.go":                {Data: []byte("x")},
			"latencydemo/internal/measure/a_test.go": {Data: []byte("test")},
		}
	}
	digest := func(root fstest.MapFS) string {
		t.Helper()
		d, err := benchDigestOf(root)
		if err != nil || !isDigest(d) {
			t.Fatalf("digest %q, %v", d, err)
		}
		return d
	}
	want := digest(base())
	for _, tt := range []struct {
		name, file, text string
		same             bool
	}{
		{"a measuring file", "latencydemo/internal/measure/a.go", "A", false},
		{"a new measuring file", "latencydemo/internal/trial/t.go", "t", false},
		{"content moved between files", "latencydemo/internal/measure/b.go", "", false},
		{"a file in a folder below", "latencydemo/internal/trial/roles/r.go", "r", false},
		{"the emulated network", "latencydemo/internal/link/link.go", "l", false},
		{"the system under test", "internal/transport/x.go", "X", true},
		{"the broker's choice of threads", "internal/machine/threads/governor.go", "g", true},
		{"a test", "latencydemo/internal/measure/a_test.go", "TEST", true},
		{"test data", "latencydemo/internal/measure/testdata/fuzz/x.go", "x", true},
		{"a profile that the compiler uses", "latencydemo/cpu.pgo", "p", false},
		{"a profile", "latencydemo/cpu.pprof", "p", true},
	} {
		root := base()
		root[tt.file] = &fstest.MapFile{Data: []byte(tt.text)}
		if same := digest(root) == want; same != tt.same {
			t.Errorf("%s: digest stays %v, want %v", tt.name, same, tt.same)
		}
	}
	if _, err := benchDigestOf(fstest.MapFS{"go.mod": {}}); err == nil {
		t.Error("a digest of nothing")
	}
}

// The emulated network was once missing in benchPackages, so a change to it would have been blamed on the broker.
func TestEveryLinkedPackageIsBenchOrSystem(t *testing.T) {
	underTest := []string{"broker", "client", "internal/felix"}
	list := exec.CommandContext(t.Context(), "go", "list", "-deps", "felix/latencydemo")
	out, err := list.Output()
	if err != nil {
		t.Fatalf("%s: %v", list, err)
	}
	linked := 0
	for _, imported := range strings.Fields(string(out)) {
		dir, ours := strings.CutPrefix(imported, "felix/")
		if !ours {
			continue
		}
		linked++
		holds := func(top string) bool { return dir == top || strings.HasPrefix(dir, top+"/") }
		if bench, system := slices.ContainsFunc(benchPackages, holds), slices.ContainsFunc(underTest, holds); bench == system {
			t.Errorf("latencydemo links %s: want it in exactly one of benchPackages and the system under test", dir)
		}
	}
	if linked < len(underTest) {
		t.Errorf("go list names only %d of our packages:\n%s", linked, out)
	}
}
