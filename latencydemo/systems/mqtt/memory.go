package mqtt

import "felix/latencydemo/driver"

// Volume implements driver.Sizer. Mosquitto holds a backlog in memory. Another server may use its disk.
func (system) Volume(t *driver.Trial, _ driver.Stored) driver.Volume {
	if t.UsersServer {
		return driver.Volume{}
	}
	return driver.Volume{MemoryBytes: float64(t.Case.Backlog)}
}
