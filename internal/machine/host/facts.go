package host

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"felix/internal/machine/procfs"
	"felix/internal/machine/sched"
	"felix/internal/small/optional"
)

// Info describes the machine on which a benchmark ran. A field that could not be read is nil (null
// in JSON), and Unavailable holds the reason under the field's JSON name.
type Info struct {
	// Fingerprint is a short hash of the facts that do not change between runs: OS, architecture,
	// kernel, CPU, cores, memory and the CPU limit, if one is set. Results from hosts with different
	// fingerprints are not compared.
	Fingerprint string `json:"fingerprint"`

	OS         string  `json:"os"`
	Arch       string  `json:"arch"`
	Kernel     *string `json:"kernel"`
	CPU        *string `json:"cpu"`   // model name
	Cores      int     `json:"cores"` // logical CPUs that this process may use
	GOMAXPROCS int     `json:"gomaxprocs"`
	// CPUModel tells processors of one name apart, because a hypervisor may call several generations just "AMD EPYC". It is
	// "family 25 model 1" on x86, and "implementer 0x41 part 0xd0c" on ARM. Stored hosts have got their fingerprint without it, so
	// it is compared beside that; see runrecord.HostID.
	CPUModel *string `json:"cpu_model"`
	// Topology is that of the whole machine. It is no part of the fingerprint, which stored hosts have got without it.
	Topology *sched.Shape `json:"topology"`

	MemoryBytes *uint64 `json:"memory_bytes"`
	// CPUQuotaCores is the CPU limit of the cgroup, in cores. The kernel throttles a process that
	// exceeds the limit until the current period ends, which looks like a stall.
	CPUQuotaCores  *float64 `json:"cpu_quota_cores"`
	Virtualised    *bool    `json:"virtualised"`    // best effort, from CPU flags and firmware names
	Virtualisation *string  `json:"virtualisation"` // name of the hypervisor or the virtual machine

	RmemMaxBytes *int64  `json:"rmem_max_bytes"` // net.core.rmem_max: maximum socket receive buffer
	WmemMaxBytes *int64  `json:"wmem_max_bytes"` // net.core.wmem_max: maximum socket send buffer
	Governor     *string `json:"governor"`       // frequency governor of CPU 0, such as "performance"
	// Sysctls holds kernel settings that affect throughput or latency, by name (Linux only). An
	// unreadable setting is listed in Unavailable as "sysctls.NAME".
	Sysctls map[string]string `json:"sysctls,omitempty"`

	Unavailable map[string]string `json:"unavailable"`
}

// Facts describes this machine. It never fails: facts that cannot be read are left nil.
func Facts() Info {
	i := Info{
		OS:          runtime.GOOS,
		Arch:        runtime.GOARCH,
		Cores:       runtime.NumCPU(),
		GOMAXPROCS:  runtime.GOMAXPROCS(0),
		Unavailable: map[string]string{},
	}
	i.read(os.DirFS("/")) // implemented per operating system; Linux uses readLinux
	i.Fingerprint = i.fingerprint()
	return i
}

// memoryStep is the unit to which the fingerprint rounds MemoryBytes. Rounding is needed because the
// memory that the kernel reserves for itself varies by a few megabytes from boot to boot.
const memoryStep = 256 << 20

// fingerprintBytes is how much of the hash the fingerprint keeps: 12 hexadecimal digits.
const fingerprintBytes = 6

func (i *Info) fingerprint() string {
	memorySteps := (optional.OrZero(i.MemoryBytes) + memoryStep/2) / memoryStep
	text := fmt.Sprintf("%s\n%s\n%s\n%s\n%d\n%d\n",
		i.OS, i.Arch, optional.OrZero(i.Kernel), optional.OrZero(i.CPU), i.Cores, memorySteps)
	if i.CPUQuotaCores != nil { // only then, so that stored fingerprints of hosts without a limit stay valid
		text += fmt.Sprintf("%g\n", *i.CPUQuotaCores)
	}
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:fingerprintBytes])
}

// setUnavailable records why a fact is null. name is its JSON name.
func (i *Info) setUnavailable(name, reason string) { i.Unavailable[name] = reason }

// readLinux reads the facts that Linux shows in /proc and /sys below root.
func (i *Info) readLinux(root fs.FS) {
	i.Kernel = i.readLine(root, "kernel", "proc/sys/kernel/osrelease")
	i.Governor = i.readLine(root, "governor", "sys/devices/system/cpu/cpu0/cpufreq/scaling_governor")
	i.RmemMaxBytes = i.readNumber(root, "rmem_max_bytes", "proc/sys/net/core/rmem_max")
	i.WmemMaxBytes = i.readNumber(root, "wmem_max_bytes", "proc/sys/net/core/wmem_max")
	i.readSysctls(root)
	i.readProcessor(root)
	i.readTopology(root)
	i.readMemory(root)
	i.readQuota(root)
}

// sysctls lists the settings for Info.Sysctls.
var sysctls = []string{
	"net.core.netdev_max_backlog",         // packets that may wait for a processor, also on loopback
	"net.core.busy_poll",                  // microseconds for which poll and select spin on the network card before sleeping
	"net.core.busy_read",                  // like busy_poll, for a single read
	"net.core.default_qdisc",              // queueing discipline of an interface; some delay packets to pace them
	"net.ipv4.tcp_congestion_control",     // bbr barely slows down on packet loss, unlike the other algorithms
	"net.ipv4.udp_mem",                    // memory pages that all UDP sockets together may use
	"kernel.sched_autogroup_enabled",      // 1: CPU time is shared equally among terminal sessions, not processes
	"kernel.sched_cfs_bandwidth_slice_us", // how much of a cgroup's CPU limit a processor reserves at once
	"kernel.timer_migration",              // 1: a timer may fire on another processor, which must wake up
}

// readSysctls sets Sysctls, which stays nil if no setting is readable.
func (i *Info) readSysctls(root fs.FS) {
	for _, name := range sysctls {
		file := "proc/sys/" + strings.ReplaceAll(name, ".", "/")
		text := i.readLine(root, "sysctls."+name, file)
		if text == nil {
			continue
		}
		if i.Sysctls == nil {
			i.Sysctls = map[string]string{}
		}
		values := strings.Fields(*text) // a setting may have several values, separated by tabs
		i.Sysctls[name] = strings.Join(values, " ")
	}
}

// readProcessor sets CPU, CPUModel, Virtualised and Virtualisation.
func (i *Info) readProcessor(root fs.FS) {
	cpuInfo, err := fs.ReadFile(root, "proc/cpuinfo")
	name, model, hypervisorFlag := parseCPUInfo(cpuInfo)
	known := func(fact, value string) *string {
		if err != nil {
			i.setUnavailable(fact, procfs.ErrorText(err))
		} else if value == "" {
			i.setUnavailable(fact, "/proc/cpuinfo names no model")
		}
		return optional.NonZero(value)
	}
	i.CPU, i.CPUModel = known("cpu", name), known("cpu_model", model)
	// Even without /proc/cpuinfo, the firmware may name a virtual machine.
	i.readVirtualisation(root, cpuInfo, hypervisorFlag)
}

func (i *Info) readTopology(root fs.FS) {
	t := sched.ReadTopology(root)
	if len(t) == 0 {
		i.setUnavailable("topology", "/sys/devices/system/cpu shows no topology")
		return
	}
	i.Topology = new(t.Shape(slices.Collect(maps.Keys(t))))
}

// readMemory sets MemoryBytes.
func (i *Info) readMemory(root fs.FS) {
	memInfo, err := fs.ReadFile(root, "proc/meminfo")
	if err != nil {
		i.setUnavailable("memory_bytes", procfs.ErrorText(err))
		return
	}
	total, ok := procfs.ParseKiB(memInfo, "MemTotal")
	if !ok {
		i.setUnavailable("memory_bytes", "/proc/meminfo has no MemTotal")
		return
	}
	i.MemoryBytes = &total
}

// readLine returns the trimmed content of a one-line file. If the file is empty or unreadable,
// readLine returns nil and records the reason in Unavailable[name].
func (i *Info) readLine(root fs.FS, name, file string) *string {
	b, err := fs.ReadFile(root, file)
	if err != nil {
		i.setUnavailable(name, procfs.ErrorText(err))
		return nil
	}
	text := strings.TrimSpace(string(b))
	if text == "" {
		i.setUnavailable(name, "/"+file+" is empty")
		return nil
	}
	return &text
}

// readNumber is readLine for a file that holds a number.
func (i *Info) readNumber(root fs.FS, name, file string) *int64 {
	text := i.readLine(root, name, file)
	if text == nil {
		return nil
	}
	n, err := strconv.ParseInt(*text, 10, 64)
	if err != nil {
		i.setUnavailable(name, "/"+file+" is not a number")
		return nil
	}
	return &n
}

// readQuota sets CPUQuotaCores to the CPU limit of this process, or records why there is none.
func (i *Info) readQuota(root fs.FS) {
	cores, err := procfs.EffectiveCPULimit(root)
	switch {
	case err != nil:
		i.setUnavailable("cpu_quota_cores", procfs.ErrorText(err))
	case cores == procfs.UnlimitedCores:
		i.setUnavailable("cpu_quota_cores", "no limit is set")
	default:
		i.CPUQuotaCores = &cores
	}
}

// parseCPUInfo parses /proc/cpuinfo. It returns the first model name, the value of Info.CPUModel, and whether the flags of a CPU
// include "hypervisor".
func parseCPUInfo(b []byte) (name, model string, hypervisor bool) {
	var family, number, implementer, part string
	for line := range strings.Lines(string(b)) {
		key, value, ok := strings.Cut(line, ":")
		if !ok {
			continue
		}
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		switch key {
		case "model name", "Model", "cpu model":
			name = cmp.Or(name, value)
		case "cpu family":
			family = cmp.Or(family, value)
		case "model":
			number = cmp.Or(number, value)
		case "CPU implementer":
			implementer = value
		case "CPU part":
			part = value
		case "flags":
			hypervisor = hypervisor || slices.Contains(strings.Fields(value), "hypervisor")
		}
	}
	switch {
	case family != "" && number != "":
		model = "family " + family + " model " + number
	case implementer != "" && part != "":
		model = "implementer " + implementer + " part " + part
		name = cmp.Or(name, "arm "+model) // arm64 shows no model name
	}
	return name, model, hypervisor
}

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
