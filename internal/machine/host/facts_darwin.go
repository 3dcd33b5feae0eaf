package host

import (
	"io/fs"

	"golang.org/x/sys/unix"

	"felix/internal/machine/procfs"
)

// read fills in the facts that macOS reports through sysctl, and marks the rest as unavailable.
func (i *Info) read(fs.FS) {
	i.Kernel = i.sysctl("kernel", "kern.osrelease")
	i.CPU = i.sysctl("cpu", "machdep.cpu.brand_string")
	if n, err := unix.SysctlUint64("hw.memsize"); err == nil {
		i.MemoryBytes = &n
	} else {
		i.setUnavailable("memory_bytes", "sysctl hw.memsize: "+err.Error())
	}
	if n, err := unix.SysctlUint32("kern.hv_vmm_present"); err == nil {
		virtual := n != 0
		i.Virtualised = &virtual
	} else {
		i.setUnavailable("virtualised", "sysctl kern.hv_vmm_present: "+err.Error())
	}
	for _, name := range []string{"cpu_model", "virtualisation", "cpu_quota_cores", "rmem_max_bytes", "wmem_max_bytes", "governor", "topology"} {
		i.setUnavailable(name, procfs.OnlyLinux)
	}
}

// sysctl returns the string value of the sysctl key. On failure it returns nil and records the reason in Unavailable[name].
func (i *Info) sysctl(name, key string) *string {
	text, err := unix.Sysctl(key)
	if err != nil {
		i.setUnavailable(name, "sysctl "+key+": "+err.Error())
		return nil
	}
	return &text
}
