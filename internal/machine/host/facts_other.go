//go:build !linux && !darwin

package host

import (
	"io/fs"

	"felix/internal/machine/procfs"
)

// read marks all facts that depend on the operating system as unavailable.
func (i *Info) read(fs.FS) {
	for _, name := range []string{
		"kernel", "cpu", "cpu_model", "memory_bytes", "virtualised", "virtualisation", "cpu_quota_cores",
		"rmem_max_bytes", "wmem_max_bytes", "governor", "topology",
	} {
		i.setUnavailable(name, procfs.OnlyLinux)
	}
}
