package racetest

import (
	"os"
	"testing"
)

// AllEnv is the environment variable that turns the heavy tests on. .ci/run sets it.
const AllEnv = "TEST_ALL"

// Heavy skips the test unless AllEnv is set. It is for tests that download a server, start a JVM, RabbitMQ or a cluster, or
// take many seconds, which nobody should wait for at a first go test.
func Heavy(t testing.TB) {
	t.Helper()
	if os.Getenv(AllEnv) == "" {
		t.Skipf("heavy: set %s=1 to run it", AllEnv)
	}
}
