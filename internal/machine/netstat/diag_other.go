//go:build !linux

package netstat

// Sockets returns none, because only Linux lists them.
func Sockets() map[uint32]Socket { return nil }

// UDPSockets returns none, for the same reason.
func UDPSockets() map[uint32]Socket { return nil }

// Diag is always nil on this system.
type Diag struct{}

// OpenDiag returns nil.
func OpenDiag() *Diag { return nil }

// Close does nothing.
func (d *Diag) Close() {}
