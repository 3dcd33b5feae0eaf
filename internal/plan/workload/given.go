package workload

// ResolveGiven is Resolve for a case that a user has described. given reports whether a flag or a grid names a factor.
//
// A Case cannot tell a default from the same level as the user's choice. So Resolve refuses only the other levels of a factor that
// does not apply. ResolveGiven also refuses the default, wherever the case would not run with it.
func (c Case) ResolveGiven(given func(factor string) bool) (Case, error) {
	r, err := c.Resolve()
	hasFile := r.PayloadFile != PayloadFile{}
	switch {
	case err != nil:
	case given("inflight") && r.Load != LoadClosed:
		err = r.inflightError()
	case given("arrival") && r.Load != LoadOpen:
		err = r.arrivalError()
	case given("payload") && len(r.PayloadMix) > 0:
		err = FactorErrorf("payload", "cannot be used with --payload-mix")
	case given("payload") && r.Payload != c.Payload:
		err = c.fileSizeError()
	case given("payload_random") && hasFile:
		err = FactorErrorf("payload_random", notWithFile)
	case given("payload_pool") && hasFile:
		err = FactorErrorf("payload_pool", notWithFile)
	case given("pub_conns") && r.PubConns != c.PubConns:
		err = r.ownConnsError(c.PubConns)
	case given("transport") && r.System != SystemFelix:
		err = r.systemError(FactorErrorf("transport", "%s: only Felix and the probes use QUIC", r.Transport))
	}
	return r, err
}
