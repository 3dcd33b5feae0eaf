// Package container asks Docker and Podman about containers, through their commands, and controls those that a command of
// ours has started. A question starts a process and takes tens of milliseconds, so none belongs in a measurement.
package container

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Container is what an engine has told about one container.
type Container struct {
	Engine   Engine
	ID, Name string
	Image    string // as the user has named it
	Digest   string // of the image's configuration, which engines call its id: "sha256:…"

	// PID is that of its first process. It is 0 if that does not run, or if the engine's process ids are not ours, as with an
	// engine in a virtual machine or on another host.
	PID       int
	Running   bool
	OOMKilled bool // the kernel has killed one of its processes for lack of memory
	ExitCode  int

	HostNetwork bool
	IPs         []string // in the engine's networks
	Ports       []Port   // the published ones
	Limits      Limits

	labels    map[string]string
	created   time.Time
	unstarted bool
}

// Port is a port of a container that is published on the engine's host.
type Port struct {
	Proto    string // "tcp" or "udp"
	HostIP   string // "" or an unspecified address for all
	HostPort int
	Port     int // inside the container
}

// Limits is what a container may use. A zero means no limit.
type Limits struct {
	CPUs        float64 // the quota
	CPUSet      string  // such as "0,2-3"
	MemoryBytes int64
}

// Publishes reports whether the engine's host passes on to c what arrives at ip and port.
func (c Container) Publishes(proto string, ip net.IP, port int) bool {
	return slices.ContainsFunc(c.Ports, func(p Port) bool {
		bound := net.ParseIP(p.HostIP)
		return p.Proto == proto && p.HostPort == port && (bound == nil || bound.IsUnspecified() || bound.Equal(ip))
	})
}

// Inspect returns the present state of c.
func (c Container) Inspect(ctx context.Context) (Container, error) {
	found, err := c.Engine.inspect(ctx, []string{c.ID})
	if len(found) == 0 {
		return c, cmp.Or(err, fmt.Errorf("the container %s is gone", c.Name))
	}
	return found[0], nil
}

// inspected is an element of the output of "container inspect".
type inspected struct {
	ID, Name, Image string
	Created         time.Time
	State           struct {
		Status             string
		Running, OOMKilled bool
		PID, ExitCode      int
	}
	Config struct {
		Image  string
		Labels map[string]string
	}
	HostConfig struct {
		NetworkMode, CpusetCpus               string
		NanoCPUs, CPUQuota, CPUPeriod, Memory int64
		PortBindings                          bindings
	}
	NetworkSettings struct {
		Ports    bindings
		Networks map[string]struct{ IPAddress, GlobalIPv6Address string }
	}
}

// bindings has keys such as "4222/tcp".
type bindings map[string][]struct{ HostIP, HostPort string }

// parse reads the output of "container inspect". root holds /proc.
func parse(output []byte, e Engine, root fs.FS) ([]Container, error) {
	var all []inspected
	if err := json.Unmarshal(output, &all); err != nil {
		return nil, fmt.Errorf("read the answer of %s: %w", e, err)
	}
	var containers []Container
	for _, in := range all {
		c := Container{
			Engine: e, ID: in.ID, Name: strings.TrimPrefix(in.Name, "/"),
			Image: in.Config.Image, Digest: "sha256:" + strings.TrimPrefix(in.Image, "sha256:"),
			Running: in.State.Running, OOMKilled: in.State.OOMKilled, ExitCode: in.State.ExitCode,
			HostNetwork: in.HostConfig.NetworkMode == "host", IPs: in.ips(), Ports: in.ports(),
			Limits: Limits{CPUs: in.quota(), CPUSet: in.HostConfig.CpusetCpus, MemoryBytes: in.HostConfig.Memory},
			labels: in.Config.Labels, created: in.Created, unstarted: in.State.Status == "created",
		}
		if c.Running && runsAs(root, in.ID, in.State.PID) {
			c.PID = in.State.PID
		}
		containers = append(containers, c)
	}
	return containers, nil
}

// runsAs reports whether our process with this pid belongs to the container. Engines name its cgroup after it. Without
// root they may make no cgroup, but they still mount files such as /etc/hostname from a directory of that name.
func runsAs(root fs.FS, id string, pid int) bool {
	read := func(name string) string {
		text, _ := fs.ReadFile(root, fmt.Sprintf("proc/%d/%s", pid, name)) // empty without such a process
		return string(text)
	}
	return strings.Contains(read("cgroup"), id) || slices.ContainsFunc(strings.Split(read("mountinfo"), "\n"), func(mount string) bool {
		return strings.Contains(mount, id) && strings.Contains(mount, " /etc/hostname ")
	})
}

func (in *inspected) quota() float64 {
	const defaultPeriodUs = 100_000
	if h := in.HostConfig; h.CPUQuota > 0 {
		return float64(h.CPUQuota) / float64(cmp.Or(h.CPUPeriod, defaultPeriodUs))
	}
	return float64(in.HostConfig.NanoCPUs) / 1e9
}

func (in *inspected) ips() []string {
	var ips []string
	for _, network := range in.NetworkSettings.Networks {
		ips = append(ips, network.IPAddress, network.GlobalIPv6Address)
	}
	slices.Sort(ips)
	return slices.DeleteFunc(ips, func(ip string) bool { return ip == "" })
}

func (in *inspected) ports() []Port {
	published := in.NetworkSettings.Ports
	if !in.State.Running {
		published = in.HostConfig.PortBindings
	}
	var ports []Port
	for _, key := range slices.Sorted(maps.Keys(published)) {
		number, proto, _ := strings.Cut(key, "/")
		inside, _ := strconv.Atoi(number) // the engine has checked it
		for _, b := range published[key] {
			if outside, err := strconv.Atoi(b.HostPort); err == nil {
				ports = append(ports, Port{Proto: proto, HostIP: b.HostIP, HostPort: outside, Port: inside})
			}
		}
	}
	return ports
}
