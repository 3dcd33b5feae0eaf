package builds

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestCheckProtocol(t *testing.T) {
	t.Setenv("FELIX_MISSPELT", "1")
	const lone, acksOnly = `echo '{"case":{"lone":true}}'`, `echo '{"case":{}}'`
	for _, tt := range []struct {
		name, version, dryRun string
		want                  error
	}{
		{"this release", `{"protocol":1}`, "exit 2", nil},
		{"a later protocol", `{"protocol":2}`, lone, ProtocolError(2)},
		{"prints no protocol", `{}`, `test -z "$FELIX_MISSPELT" && ` + lone, nil},
		{"waits for acks only", `{}`, acksOnly, ProtocolError(0)},
		{"prints only text", "latencydemo  commit 1a2b", "exit 2", ProtocolError(0)},
	} {
		file := filepath.Join(t.TempDir(), BenchFile)
		script := "#!/bin/sh\ncase \"$*\" in\n*--version) echo '" + tt.version + "';;\n*) " + tt.dryRun + ";;\nesac\n"
		if err := os.WriteFile(file, []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(tt.want, CheckProtocol(t.Context(), file)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
