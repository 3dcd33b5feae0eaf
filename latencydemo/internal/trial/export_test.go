package trial

import (
	"context"

	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/runplan"
)

// Observe is the first step of Run, and Conclude the rest.
func Observe(ctx context.Context, p *runplan.Plan) (observe.Observed, error) {
	t := newTrial(p)
	defer t.release()
	return t.observe(ctx)
}

var Conclude = conclude
