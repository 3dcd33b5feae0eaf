package racetest

import (
	"fmt"
	"os"
	"testing"
)

// A Step is a step of .ci/run that has tests of its own, which run nowhere else.
type Step string

// Readme and Clock are steps of every check, and the others are nightly ones. scripts/step-tests finds their tests by these names.
const (
	Readme      Step = "readme"      // the first run of the README, with the commands that the step has installed
	Clock       Step = "clock"       // tests that say something about real time; they run one at a time
	Clusters    Step = "clusters"    // servers that fail, and several nodes or machines
	Containers  Step = "containers"  // servers in containers, beside the engine of scripts/engine
	Inhabited   Step = "inhabited"   // slow servers that hold the data of others
	Simulations Step = "simulations" // long simulations and large inputs
	Sessions    Step = "sessions"    // whole sessions of real trials, and the builds for them
	Bottlenecks Step = "bottlenecks" // planted causes of slowness, as root on an idle machine
	Soaks       Step = "soaks"       // runs of five minutes, of sound servers and of planted ones
	Guides      Step = "guides"      // the long commands of the guides
)

// StepEnv is the environment variable that names the step whose tests run.
const StepEnv = "TEST_STEP"

// Only skips the test unless its step is running. Call it in the function Test… itself, where scripts/step-tests looks for it.
func Only(t *testing.T, s Step) {
	t.Helper()
	if Step(os.Getenv(StepEnv)) != s {
		Elsewhere(t, fmt.Sprintf("run it with .ci/run %s, or with %s=%s", s, StepEnv, s))
	}
}
