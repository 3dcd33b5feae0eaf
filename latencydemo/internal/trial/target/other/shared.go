package other

import (
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
)

// forReaders returns t for clients that read the streams of a, where they may meet the messages of other people.
func (o *otherSystem) forReaders(t *driver.Trial, a *role.Access) *driver.Trial {
	if a.Shared == nil {
		return t
	}
	shared := *t
	shared.OfLoad = func(payload []byte) bool { return o.plan.Form.Tagged(payload, *a.Shared) }
	return &shared
}
