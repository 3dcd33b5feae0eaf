package clients

import (
	"os"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/disk"
)

// InFiles returns the volume of a store with so many bytes in files. Those take memory too if the temporary directory has no disk.
func InFiles(t *driver.Trial, bytes float64, limit string) driver.Volume {
	v := driver.Volume{DiskBytes: bytes, Limit: limit}
	if !t.UsersServer && disk.InMemory(disk.FileSystemOf(os.TempDir())) {
		v.MemoryBytes = bytes
	}
	return v
}
