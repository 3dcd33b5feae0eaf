package builds

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/store"
)

func TestShare(t *testing.T) {
	program := strings.Repeat("x", 200_000)
	for name, tt := range map[string]struct {
		other, content string
		mode           os.FileMode
		shared         bool
	}{
		"another session":    {"old/latencydemo", program, 0o755, true},
		"an arm of another":  {"old/base/latencydemo", program, 0o755, true},
		"its own other arm":  {"new/base/latencydemo", program, 0o755, true},
		"another last byte":  {"old/latencydemo", program[1:] + "y", 0o755, false},
		"another first byte": {"old/latencydemo", "y" + program[1:], 0o755, false},
		"not executable":     {"old/latencydemo", program, 0o644, false},
		"the user's own":     {"bin/latencydemo", program, 0o755, false},
		"the user's server":  {"old/server/latencydemo", program, 0o755, false},
	} {
		root := filepath.Join(t.TempDir(), "[results]")
		write := func(name, content string, mode os.FileMode) string {
			file := filepath.Join(root, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(content), mode)); err != nil {
				t.Fatal(err)
			}
			return file
		}
		write("old/"+store.SessionFile, "{}", 0o644)
		own, other := write("new/head/latencydemo", program, 0o755), write(tt.other, tt.content, tt.mode)
		Share(filepath.Join(root, "new"))
		a, _ := os.Stat(own)
		b, _ := os.Stat(other)
		// A copy over a shared file must leave its other names alone.
		if err := copyBinary(write("next", "z", 0o755), other); err != nil {
			t.Fatal(err)
		}
		content, _ := os.ReadFile(own)
		if diff := cmp.Diff([]bool{tt.shared, true}, []bool{os.SameFile(a, b), string(content) == program}); diff != "" {
			t.Errorf("%s: shared and whole (-want +got):\n%s", name, diff)
		}
	}
}
