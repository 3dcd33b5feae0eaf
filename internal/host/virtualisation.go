package host

import (
	"bytes"
	"io/fs"
	"slices"
	"strings"
)

// readVirtualisation sets Virtualised and Virtualisation. cpuInfo is the content of /proc/cpuinfo,
// and hypervisorFlag reports whether its CPU flags include "hypervisor".
func (i *Info) readVirtualisation(root fs.FS, cpuInfo []byte, hypervisorFlag bool) {
	name, named := virtualMachineName(root)
	if named {
		i.Virtualisation = &name
	} else {
		i.setUnavailable("virtualisation", "firmware and hypervisor do not name a virtual machine")
	}

	virtual := hypervisorFlag || named
	// Only x86 CPUs have a "flags" line. arm64 CPUs never show "hypervisor", so there the lack of the
	// flag proves nothing.
	hasFlags := bytes.Contains(cpuInfo, []byte("\nflags"))
	if !virtual && !hasFlags {
		i.setUnavailable("virtualised", "this CPU has no flag for virtual machines")
		return
	}
	i.Virtualised = &virtual
}

// virtualMachineName returns the first name, given by the hypervisor or the firmware, that is known
// to belong to a virtual machine.
func virtualMachineName(root fs.FS) (name string, ok bool) {
	nameFiles := []string{
		"sys/hypervisor/type",
		"sys/class/dmi/id/product_name",
		"sys/class/dmi/id/sys_vendor",
	}
	for _, file := range nameFiles {
		b, err := fs.ReadFile(root, file)
		text := strings.TrimSpace(string(b))
		if strings.HasSuffix(text, ".metal") {
			// A bare-metal cloud instance, such as m5.metal. Stop here, because its vendor would match.
			return "", false
		}
		if err == nil && namesVirtualMachine(text) {
			return text, true
		}
	}
	return "", false
}

// virtualMachines lists lower-case substrings of the names that hypervisors and clouds give to their
// virtual machines.
var virtualMachines = []string{
	"xen", "kvm", "qemu", "vmware", "virtualbox", "virtual machine", "hvm domu", "bochs",
	"google compute", "amazon ec2", "firecracker", "parallels", "openstack", "droplet",
}

func namesVirtualMachine(text string) bool {
	text = strings.ToLower(text)
	return slices.ContainsFunc(virtualMachines, func(name string) bool { return strings.Contains(text, name) })
}
