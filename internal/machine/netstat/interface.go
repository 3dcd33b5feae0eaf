package netstat

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
)

// InterfaceOf returns the network interface that owns ip. Datagrams sent from ip leave through that interface, unless
// their destination is also on this machine, in which case they use loopback.
func InterfaceOf(ip netip.Addr) (*net.Interface, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	for i := range interfaces {
		addrs, err := interfaces[i].Addrs()
		if err != nil {
			continue // the interface has just been removed
		}
		for _, a := range addrs {
			network, ok := a.(*net.IPNet)
			if !ok {
				continue
			}
			// The loopback interface lists one address but owns its whole network, such as 127.0.0.0/8.
			inLoopbackNet := ip.IsLoopback() && network.IP.IsLoopback() && network.Contains(ip.AsSlice())
			if network.IP.Equal(ip.AsSlice()) || inLoopbackNet {
				return &interfaces[i], nil
			}
		}
	}
	return nil, fmt.Errorf("no interface has the address %s", ip)
}

// IsOwn reports whether ip is an address of this machine.
func IsOwn(ip netip.Addr) bool {
	_, err := InterfaceOf(ip)
	return err == nil || ip.IsLoopback()
}

// OnBridge reports whether ip is in the network of a bridge that Docker or Podman has made, as their containers are.
func OnBridge(ip netip.Addr) bool {
	interfaces, _ := net.Interfaces() // none after an error
	return slices.ContainsFunc(interfaces, func(i net.Interface) bool {
		addrs, _ := i.Addrs() // none if it has just been removed
		return bridgeName.MatchString(i.Name) && slices.ContainsFunc(addrs, func(a net.Addr) bool {
			network, ok := a.(*net.IPNet)
			return ok && network.Contains(ip.AsSlice())
		})
	})
}

var bridgeName = regexp.MustCompile(`^(docker|br-|(cni-)?podman)`)
