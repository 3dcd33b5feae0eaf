package transport

import (
	"context"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/qlogwriter"
)

// This file installs a diagnosis as a connection's tracer. The diagnosis travels in the connection's
// context, where both quic-go's tracer hook and newConn can find it.

type diagnosisKey struct{} // context key

// withDiagnosis returns a context for a new connection, carrying a fresh diagnosis.
func withDiagnosis(ctx context.Context) context.Context {
	return context.WithValue(ctx, diagnosisKey{}, newDiagnosis())
}

// diagnosisOf returns the diagnosis stored in ctx, or nil.
func diagnosisOf(ctx context.Context) *diagnosis {
	d, _ := ctx.Value(diagnosisKey{}).(*diagnosis)
	return d
}

// traceDiagnosis implements quic.Config.Tracer. quic-go calls it once per connection.
func traceDiagnosis(ctx context.Context, _ bool, _ quic.ConnectionID) qlogwriter.Trace {
	if d := diagnosisOf(ctx); d != nil {
		return d
	}
	return nil // not d, because a nil *diagnosis would not be a nil Trace
}

// AddProducer implements qlogwriter.Trace.
func (d *diagnosis) AddProducer() qlogwriter.Recorder { return d }

// Close does nothing: the result is still needed when the connection has ended.
func (d *diagnosis) Close() error { return nil }
