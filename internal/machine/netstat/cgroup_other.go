//go:build !linux

package netstat

import "net/netip"

// ListenerCgroup returns "", because only Linux has cgroups.
func ListenerCgroup(string, netip.AddrPort) string { return "" }
