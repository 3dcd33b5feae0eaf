package builds

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// An old latencydemo prints its version as text, even with --json.
func TestOldIdentity(t *testing.T) {
	file := filepath.Join(t.TempDir(), BenchFile)
	d := strings.Repeat("ab", 20)
	text := `#!/bin/sh
echo "latencydemo  commit ` + d + `  tree ` + d + `  bench ` + d + `  binary ` + d + `  (ldflags; go1.26, quic-go v0)"
`
	if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	b := identityOf(t.Context(), BenchFile, file, "sum", func(text string) { t.Error(text) })
	if b.Commit == nil || *b.Commit != d || b.BenchDigest == nil {
		t.Errorf("build %+v", b)
	}
}
