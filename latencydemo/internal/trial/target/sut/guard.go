package sut

import (
	"context"

	"felix/latencydemo/internal/harm"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Inhabited is a Target whose servers may have other users.
type Inhabited interface {
	// Sites begins a survey of each server that is in use and can tell its room. The caller must close them.
	Sites(ctx context.Context, a *role.Access) ([]harm.Site, error)
}

// Prober is a Target whose driver may have a check of its own, which publishes.
type Prober interface {
	Probe(ctx context.Context, a *role.Access) error
}

// NewGuard returns the guard for the load of p, or nil if t has nothing to guard.
func NewGuard(ctx context.Context, p *runplan.Plan, t Target, a *role.Access) (*harm.Guard, error) {
	inhabited, ok := t.(Inhabited)
	if !ok {
		return nil, nil
	}
	sites, err := inhabited.Sites(ctx, a)
	if len(sites) == 0 {
		return nil, err
	}
	return harm.NewGuard(ctx, p.LeastLoad(), sites...), nil
}
