package crowd

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/role"
)

func TestChurnStopsAtTheSecondRefusedLogin(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	c := New(nil, nil, &role.Access{}, clock.New())
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	context.AfterFunc(ctx, c.endAll)
	c.follow(5, endless, &c.churn, func(int) (int64, *failure) { return 0, failureOf(driver.ErrLogin, runrecord.CrowdRefused) })
	c.schedule.Wait()
	if diff := cmp.Diff([]any{int64(2), driver.ErrLogin.Error()}, []any{c.churn.tried(), c.LoginRefused()}); diff != "" {
		t.Errorf("clients and error (-want +got):\n%s", diff)
	}
}
