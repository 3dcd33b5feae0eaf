package serverset

import (
	"fmt"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"

	kernel "github.com/prometheus/procfs"

	"felix/internal/machine/container"
	"felix/internal/machine/host"
	"felix/internal/machine/netstat"
	"felix/internal/machine/procfs"
)

// This file tells the processes of container engines by what /proc shows to every user. A helper is one of them that works
// for the server's containers. Its CPU time is neither the server's nor noise.

const dockerProxy, containerd = "docker-proxy", "containerd"

// The names are cut to 15 bytes, as the kernel does.
var (
	proxies  = []string{dockerProxy, "rootlessport", "rootlessport-ch", "rootlesskit", "slirp4netns", "pasta", "pasta.avx2"}
	monitors = []string{"containerd-shim", "conmon"} // the parent of a container, which copies its output
	daemons  = []string{"dockerd", containerd}
)

func isHelper(name string) bool {
	return container.IsClient(name) || slices.Contains(proxies, name) || slices.Contains(monitors, name)
}

// holdsPorts reports whether a program listens only for a container. Where the kernel forwards a port, the engine reserves it.
func holdsPorts(name string) bool { return isHelper(name) || slices.Contains(daemons, name) }

// EngineCPUNs returns the CPU time that the engines' daemons have used so far, mostly to start and remove containers.
func EngineCPUNs() (sum int64) {
	for _, pid := range processes(func(pid int) bool { return slices.Contains(daemons, nameOf(pid)) }) {
		ns, _ := host.ExactCPUNs(pid)  // 0 if it has ended
		if nameOf(pid) == containerd { // among the children of dockerd are the proxies, which count for their containers
			ns = withChildrenNs(pid)
		}
		sum += ns
	}
	return sum
}

// withChildrenNs returns the CPU time of a process and of the children that it has waited for, such as runc. It is 0 for one
// that has ended.
func withChildrenNs(pid int) int64 {
	const childUser, childSystem = 13, 14
	own, living := host.ExactCPUNs(pid)
	_, ticks, err := procfs.ReadStat(os.DirFS("/"), fmt.Sprint("proc/", pid), childUser, childSystem)
	if !living || err != nil {
		return 0
	}
	return own + (ticks[0]+ticks[1])*int64(procfs.CPUTick)
}

// proxyAt returns the name of the proxy through which a connection to end goes, or "". The kernel forwards those to other
// addresses than loopback past Docker's.
func proxyAt(network string, end netip.AddrPort) string {
	pids := proxiesAt(network, end)
	if len(pids) == 0 || nameOf(pids[0]) == dockerProxy && !end.Addr().IsLoopback() {
		return ""
	}
	return nameOf(pids[0])
}

// proxiesAt returns the proxies that listen at end. Docker's belongs to root, but has the port in its arguments.
func proxiesAt(network string, end netip.AddrPort) []int {
	pids := processes(func(pid int) bool {
		return nameOf(pid) == dockerProxy && strings.Contains(read(pid, "cmdline"), fmt.Sprintf("\x00-host-port\x00%d\x00", end.Port()))
	})
	if len(pids) > 0 {
		return pids
	}
	owners, _ := netstat.SocketOwners(network, end) // none after an error
	return slices.DeleteFunc(owners, func(pid int) bool { return !slices.Contains(proxies, nameOf(pid)) })
}

// proxiesOf returns the proxies of all ports that c publishes.
func proxiesOf(c container.Container) (pids []int) {
	for _, p := range c.Ports {
		ip, err := netip.ParseAddr(p.HostIP)
		if err != nil || ip.IsUnspecified() {
			ip = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		}
		pids = append(pids, proxiesAt(p.Proto, netip.AddrPortFrom(ip, uint16(p.HostPort)))...)
	}
	return pids
}

// idInCgroup matches a cgroup that is named after a container, as /docker/ID and libpod-ID.scope are.
var idInCgroup = regexp.MustCompile(`(?:/|docker-|libpod-)([0-9a-f]{64})\b`)

// containerID returns the id of the innermost container in the paths of cgroups, or "".
func containerID(cgroups string) string {
	all := idInCgroup.FindAllStringSubmatch(cgroups, -1)
	if len(all) == 0 {
		return ""
	}
	return all[len(all)-1][1]
}

// containerOf returns the id of the container of a process, or "" if it has none, or the same as this process.
func containerOf(pid int) string {
	if id := containerID(read(pid, "cgroup")); id != "" && id != containerID(read(os.Getpid(), "cgroup")) {
		return id
	}
	return ""
}

func anyContainerRuns() bool {
	return len(processes(func(pid int) bool { return slices.Contains(monitors, nameOf(pid)) })) > 0
}

// processes returns those of the machine that match, in the order of their ids.
func processes(matches func(pid int) bool) (pids []int) {
	all, _ := kernel.AllProcs() // none on systems other than Linux
	for _, p := range all {
		if matches(p.PID) {
			pids = append(pids, p.PID)
		}
	}
	slices.Sort(pids)
	return pids
}

func nameOf(pid int) string { return strings.TrimSpace(read(pid, "comm")) }

// read returns a file of a process, or "" if that has ended.
func read(pid int, file string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	return string(text)
}
