package runplan

import "felix/internal/record/runrecord"

// Learnt is what a trial has found out about things that its plan could only assume. It is an observation.
type Learnt struct {
	Traits      Traits
	Description Description // as far as the server has told it
	Lossless    runrecord.Lossless
	TwoClocks   bool // publishers and subscribers read different ones
}

// Knowing returns the plan that follows from p and l, and leaves p as it is. l is nil if the trial has learnt nothing.
func (p *Plan) Knowing(l *Learnt) *Plan {
	if l == nil {
		return p
	}
	known := *p
	known.Traits, known.Description, known.Lossless = l.Traits, l.Description, l.Lossless
	z := &known.Sizes // which are all that the clients in other processes are told
	z.MaxBacklog, z.WatchLatency, z.WatchWindows = l.Description.MaxBacklog, p.WatchesLatency(), p.WatchesWindows()
	if l.TwoClocks { // the stages of a message need one
		z.TraceEvery = -1
	}
	return &known
}
