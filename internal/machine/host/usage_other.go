//go:build !linux && !darwin

package host

// readRusage marks the fields that come from getrusage as unavailable.
func (u *Usage) readRusage() {
	u.Unavailable = map[string]string{}
	for _, name := range []string{"user_ns", "system_ns", "voluntary_switches", "involuntary_switches", "max_rss_bytes"} {
		u.Unavailable[name] = "getrusage is not used on this system"
	}
}

// FamilyCPUNs returns 0, because the CPU time is unknown on this system.
func FamilyCPUNs() int64 { return 0 }

// OwnCPUNs returns 0, because the CPU time is unknown.
func OwnCPUNs() int64 { return 0 }
