package clients

import (
	"fmt"

	"felix/latencydemo/driver"
)

// FoundInLog passes a message of a log to a final read.
func FoundInLog(r driver.Reading, partition int, position int64, payload []byte) {
	r.Found(driver.AllGroups, payload)
	if r.Log != nil {
		r.Log.Holds(partition, position, payload)
	}
}

// ReportTrim tells a final read if the start of the named log is gone. It returns an error if the read cannot take that.
func ReportTrim(r driver.Reading, name string, trim driver.Trim) error {
	switch {
	case trim.Start <= trim.From && trim.PerSubject == 0:
	case r.Log == nil:
		return fmt.Errorf("%w: the start of %s has been deleted", driver.ErrUnknown, name)
	default:
		r.Log.Trimmed(trim)
	}
	return nil
}
