package path

import (
	"context"

	"felix/latencydemo/internal/harm"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/target/sut"
)

// Sites makes t a sut.Inhabited.
func (t *path) Sites(ctx context.Context, a *role.Access) ([]harm.Site, error) {
	near, err := t.Target.(sut.Inhabited).Sites(ctx, a)
	if err != nil {
		return nil, err
	}
	far, err := t.far.(sut.Inhabited).Sites(ctx, a.Far)
	if err != nil {
		for _, site := range near {
			site.Survey.Close()
		}
		return nil, t.atFarEnd(err)
	}
	if len(far) == 0 {
		return near, nil
	}
	end := &far[0]
	if t.plan.ClientsInRunner() {
		// What the middle holds back will still take room at the far end.
		end.Reached = func() int64 { return t.arrived.Load() / int64(max(1, t.plan.Case.Fanout)) }
	}
	if len(near) > 0 && a.Addr == a.Far.Addr {
		end.Survey, end.AllowUnchecked = harm.Together(near[0].Survey, end.Survey), near[0].AllowUnchecked || end.AllowUnchecked
		return far, nil
	}
	end.Label = farLabel
	return append(near, *end), nil
}
