package clients

import (
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
)

// Marker returns the message with which a driver tests a stream of the trial.
func Marker(t *driver.Trial) []byte {
	if t.Sample != nil {
		return t.Sample
	}
	return measure.Marker(0)
}
