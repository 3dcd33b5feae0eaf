package host

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// cgroupMount is the mount point of Linux control groups (cgroups), through which a container or service can limit the
// CPU time of a benchmark.
const cgroupMount = "sys/fs/cgroup"

// readQuota sets CPUQuotaCores to the effective CPU limit of this process: the minimum over its cgroup and all ancestors.
func (i *Info) readQuota(root fs.FS) {
	memberships, err := fs.ReadFile(root, "proc/self/cgroup")
	if err == nil {
		_, err = fs.Stat(root, cgroupMount)
	}
	if err != nil {
		i.setUnavailable("cpu_quota_cores", errorText(err))
		return
	}
	for line := range strings.Lines(string(memberships)) {
		// Each line is ID:CONTROLLERS:PATH, such as "4:cpu,cpuacct:/a/b" in cgroup v1 or "0::/a/b" in cgroup v2.
		f := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(f) != 3 {
			continue
		}
		controllers, cgroup := f[1], f[2]
		version2 := controllers == ""
		if !version2 && !slices.Contains(strings.Split(controllers, ","), "cpu") {
			continue // this cgroup limits something else
		}
		// Walk up to and including "/": in a container, the container's own cgroup may be mounted as the root.
		for group := path.Join("/", cgroup); ; group = path.Dir(group) {
			cores, limited, err := cpuLimit(root, group, version2)
			if err != nil { // discard any limit found so far, which may not be the minimum
				i.CPUQuotaCores = nil
				i.setUnavailable("cpu_quota_cores", errorText(err))
				return
			}
			if limited && (i.CPUQuotaCores == nil || cores < *i.CPUQuotaCores) {
				i.CPUQuotaCores = &cores
			}
			if group == "/" {
				break
			}
		}
	}
	if i.CPUQuotaCores == nil {
		i.setUnavailable("cpu_quota_cores", "no limit is set")
	}
}

// cpuLimit returns the CPU limit set directly on one cgroup. limited is false if the cgroup has none.
func cpuLimit(root fs.FS, group string, version2 bool) (cores float64, limited bool, err error) {
	var text []byte
	if version2 {
		text, err = fs.ReadFile(root, path.Join(cgroupMount, group, "cpu.max"))
	} else {
		text, err = readV1Limit(root, group)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil // the cgroup has no limit of its own
	}
	if err != nil {
		return 0, false, err
	}
	cores, limited, ok := parseCPUMax(text)
	if !ok {
		return 0, false, errors.New("the CPU limit of the cgroup has an unknown format")
	}
	return cores, limited, nil
}

// readV1Limit reads a cgroup v1 limit and converts it to the format of v2's cpu.max.
func readV1Limit(root fs.FS, group string) ([]byte, error) {
	dir := path.Join(cgroupMount, "cpu", group) // "cpu" also exists where the mount is called "cpu,cpuacct"
	quota, err := fs.ReadFile(root, dir+"/cpu.cfs_quota_us")
	if err != nil {
		return nil, err
	}
	period, err := fs.ReadFile(root, dir+"/cpu.cfs_period_us")
	if err != nil {
		return nil, err
	}
	if strings.TrimSpace(string(quota)) == "-1" {
		quota = []byte("max")
	}
	return slices.Concat(quota, []byte(" "), period), nil
}

// parseCPUMax parses the content of cpu.max: the quota and the period in microseconds. For example, "150000 100000" is
// 1.5 cores, and "max 100000" is unlimited. ok is false if the content is malformed.
func parseCPUMax(b []byte) (cores float64, limited, ok bool) {
	f := strings.Fields(string(b))
	if len(f) != 2 {
		return 0, false, false
	}
	period, err := strconv.ParseUint(f[1], 10, 32)
	if err != nil || period == 0 {
		return 0, false, false
	}
	if f[0] == "max" {
		return 0, false, true
	}
	quota, err := strconv.ParseUint(f[0], 10, 63)
	if err != nil {
		return 0, false, false
	}
	return float64(quota) / float64(period), true, true
}
