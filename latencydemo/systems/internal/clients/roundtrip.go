package clients

import (
	"time"

	"felix/latencydemo/driver"
)

// TimeRoundTrips makes a cheap request a few times, and tells s how long the answers took. It leaves an error to the next
// user of the connection.
func TimeRoundTrips(s *driver.Server, request func() error) {
	const samples = 3
	for range samples {
		began := time.Now()
		if request() != nil {
			return
		}
		s.NoteRoundTrip(time.Since(began))
	}
}
