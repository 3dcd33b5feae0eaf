//go:build !linux && !darwin

package pause

// These stubs make GapWatch report no gaps (pauses of the whole process), because on this system it cannot tell a
// pause from a scheduling delay.

func notifyContinued(chan<- os.Signal) {}

func cpuTime() time.Duration { return 0 }

func bootClock() time.Duration { return 0 }

func waitedForCPU() (waited time.Duration, known bool) { return 0, false }
