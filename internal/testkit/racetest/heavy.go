package racetest

import (
	"os"
	"testing"
)

// AllEnv is the environment variable that turns the heavy tests on. .ci/run sets it.
const AllEnv = "TEST_ALL"

// Heavy skips the test unless AllEnv is set. It is for tests that run trials with real processes or servers, or take
// seconds, which nobody should wait for at every go test.
func Heavy(t testing.TB) {
	t.Helper()
	if os.Getenv(AllEnv) == "" {
		Elsewhere(t, "heavy: set "+AllEnv+"=1 to run it")
	}
}

// HeavyButRaced is Heavy for a test that the race step of .ci/run needs, which runs no other heavy test.
func HeavyButRaced(t testing.TB) {
	t.Helper()
	if !Enabled {
		Heavy(t)
	}
}
