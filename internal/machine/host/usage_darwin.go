package host

import "golang.org/x/sys/unix"

// readResident sets the peak resident memory. Unlike Linux, darwin already reports ru_maxrss in bytes.
func (u *Usage) readResident(r unix.Rusage) { u.MaxRSSBytes = new(r.Maxrss) }
