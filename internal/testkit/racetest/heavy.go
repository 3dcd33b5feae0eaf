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

// FewSeeds makes the subtest of a seed heavy unless the seed is a multiple of four. So the race step of .ci/run plays a quarter of
// the seeds of a test that is HeavyButRaced. The steps test and race-all play them all.
func FewSeeds(t testing.TB, seed uint64) {
	t.Helper()
	if seed%4 != 0 {
		Heavy(t)
	}
}
