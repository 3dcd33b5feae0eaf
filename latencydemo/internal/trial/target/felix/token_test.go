package felix

import (
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/runplan"
)

func TestOurTokenOutlastsTheRun(t *testing.T) {
	const week = 7 * 24 * time.Hour
	p, err := runplan.New(runplan.Spec{Case: workload.Case{Rate: 100}, Sizes: runplan.Sizes{Duration: week}})
	if err != nil {
		t.Fatal(err)
	}
	_, access, err := Target{Plan: p}.newBrokerCredentials()
	if err != nil {
		t.Fatal(err)
	}
	for within, want := range map[time.Duration]int{week + time.Hour: 0, 10 * week: 1} {
		if got := access.Login.ExpiryWarnings(time.Now(), time.Now().Add(within)); len(got) != want {
			t.Errorf("within %v: %q, want %d warnings", within, got, want)
		}
	}
}
