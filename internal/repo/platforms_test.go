//go:build !race

package repo_test

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// All code and all tests must compile on the other platforms that we support. The test checks their types, which takes
// seconds. Real builds take minutes, and could only find more in assembly or with go:linkname, which we don't use.
// scripts/task cross makes them.
func TestOtherPlatforms(t *testing.T) {
	if testing.Short() {
		t.Skip("reads all sources, also those of the dependencies")
	}
	for _, platform := range []string{"darwin/arm64", "linux/arm64"} {
		goos, goarch, _ := strings.Cut(platform, "/")
		list, err := packages.Load(&packages.Config{
			Context: t.Context(),
			Mode:    packages.LoadAllSyntax, // with less, the go command compiles the dependencies
			Env:     append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "CGO_ENABLED=0"),
			Tests:   true,
			// With a profile, each command has its own copy of every package.
			BuildFlags: []string{"-pgo=off"},
		}, "./...")
		if err != nil || len(list) == 0 {
			t.Fatalf("%s: found %d packages: %v", platform, len(list), err)
		}
		for p := range packages.Postorder(list) {
			for _, err := range p.Errors {
				t.Errorf("%s: %v", platform, err)
			}
		}
	}
}
