package repo_test

import (
	"fmt"
	"os"
	"testing"
)

// binDir is a temporary directory for our commands, which lives as long as the tests.
var binDir string

// TestMain runs all tests in the root directory of the repository.
func TestMain(m *testing.M) {
	err := os.Chdir("../..")
	if err == nil {
		binDir, err = os.MkdirTemp("", "repo-test-")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(binDir)
	m.Run()
}
