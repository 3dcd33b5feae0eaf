package build

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestAGivenHashCountsOnlyForItsOwnFile(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	own, err := FileSHA256(self)
	other := filepath.Join(t.TempDir(), "other")
	if err != nil || os.WriteFile(other, []byte("another program"), 0o644) != nil {
		t.Fatal("cannot prepare the files:", err)
	}
	for file, want := range map[string]string{self: own + "-given", other: own} {
		entry, err := HashVariable(file)
		if err != nil {
			t.Fatal(err)
		}
		name, value, _ := strings.Cut(entry, "=")
		t.Setenv(name, value+"-given")
		got, err := binarySHA256()
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("with the hash of %s: error %v (-want +got):\n%s", file, err, diff)
		}
	}
}

func TestHashVariableFollowsItsFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "program")
	for _, content := range []string{"the first", "its replacement"} {
		if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		got, err := HashVariable(file)
		want := fmt.Sprintf("%s=%s %x", hashEnv, fileStamp(file), sha256.Sum256([]byte(content)))
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: error %v (-want +got):\n%s", content, err, diff)
		}
	}
}
