package pause

// threadWaits sees nothing, because darwin does not tell how long threads wait for a CPU. Such a delay counts as Stopped,
// and a Gap is reported only if SIGCONT ended it or the machine was suspended.
type threadWaits struct{}

func openThreadWaits(int) *threadWaits    { return &threadWaits{} }
func (*threadWaits) sinceLastCall() waits { return waits{} }
func (*threadWaits) read(waitTotals) bool { return false }
func (*threadWaits) close()               {}
