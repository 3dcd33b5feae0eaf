package causes

import (
	"fmt"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// SignText returns the observation that has decided the cause of an episode, as "1.0 CPU, usually 0.1".
func SignText(e *runrecord.Episode) string {
	v := &e.Evidence
	duration := func(ns *int64) string { return partOf(e, optional.OrZero(ns)) }
	cpus := func(now, usual *float64) string {
		return fmt.Sprintf("%.1f CPU, usually %.1f", optional.OrZero(now), optional.OrZero(usual))
	}
	switch v.Sign {
	case runrecord.SignFrozen:
		return "frozen by a signal or a cgroup"
	case runrecord.SignThrottled:
		return "throttled by its cgroup for " + duration(v.ThrottledNs)
	case runrecord.SignAsleep:
		return "asleep, while the bench ran on time"
	case runrecord.SignDisk:
		return diskText(e)
	case runrecord.SignOutOfMemory:
		return "killed for lack of memory"
	case runrecord.SignGone:
		return "its process had ended"
	case runrecord.SignKilled:
		return "killed by the planned --fault"
	case runrecord.SignCPU:
		return cpus(v.ServerCPU, v.UsualServerCPU)
	case runrecord.SignSpinning:
		return "no progress at " + cpus(v.ServerCPU, v.UsualServerCPU)
	case runrecord.SignOtherClient:
		return fmt.Sprintf("another client's %s ran for %s", v.Command, eventLength(e))
	case runrecord.SignFork:
		return "it reports a fork of " + eventLength(e)
	case runrecord.SignExpiry:
		return "it removed expired keys for " + duration(&v.ReportedNs)
	case runrecord.SignSlowReader:
		return "it paused our publishers for another program's slow subscriber"
	case runrecord.SignCollector:
		return "it reports " + duration(&v.ReportedNs) + " more of garbage collection than usual"
	case runrecord.SignReportedCPU:
		return "it reports " + phrase.Duration(v.ReportedNs) + " more of CPU time than usual"
	case runrecord.SignReportedDisk:
		return "it reports that it waited for the disk"
	case runrecord.SignOwnDelay:
		return fmt.Sprintf("process %q %s for %s", v.Process, runrecord.DelayWords(v.OwnDelayCause), duration(v.OwnDelayNs))
	case runrecord.SignQuestion:
		return "the server was answering our question about its figures"
	case runrecord.SignPlanned:
		return "planned " + v.Planned
	case runrecord.SignOthers:
		return "other programs used " + cpus(v.OthersCPU, v.UsualOthersCPU)
	case runrecord.SignSteal:
		return "the host took the CPUs away for " + duration(v.StealNs)
	case runrecord.SignPause:
		return "neither the server nor the bench ran"
	case runrecord.SignLoss:
		return phrase.Count(optional.OrZero(v.LostPackets), "packet") + " lost or sent again"
	case runrecord.SignWindow:
		return fmt.Sprintf("a congestion window fell to %.0f %% of its usual size", 100*optional.OrZero(v.WindowShare))
	case runrecord.SignShared:
		return fmt.Sprintf("the process of both bench and broker %s for %s", runrecord.DelayWords(v.OwnDelayCause), duration(v.OwnDelayNs))
	case runrecord.SignCutOff:
		return "clients were cut off"
	case runrecord.SignOutlasted:
		return "a server was away for only a part of it, and the path waited on"
	case runrecord.SignShort:
		return "too short to tell"
	}
	return ""
}

// partOf words how much of e a counted time can have taken. Counters are read at fixed times, and so also cover the time around e.
func partOf(e *runrecord.Episode, ns int64) string {
	if length := shownLength(e); ns > length {
		return "up to " + phrase.Duration(length)
	}
	return phrase.Duration(ns)
}

// eventLength words the exact length of a command or a fork. An episode begins only when a message is due.
func eventLength(e *runrecord.Episode) string {
	ns := e.Evidence.ReportedNs
	return phrase.Duration(ns) + phrase.Either(ns > shownLength(e)+ms, ", from before the episode", "")
}

func shownLength(e *runrecord.Episode) int64 {
	return int64(time.Duration(e.DurationNs).Round(time.Millisecond))
}

func diskText(e *runrecord.Episode) string {
	const muchCPU = 0.25
	v, text := &e.Evidence, "it waited for the disk"
	if v.DiskCall != "" {
		text += " in " + v.DiskCall
	}
	if v.DiskNs > 0 {
		text += ", " + partOf(e, v.DiskNs) + " longer than usual"
	}
	if cpus := optional.OrZero(v.ServerCPU); cpus >= muchCPU {
		text += fmt.Sprintf(", and used %.1f CPU", cpus)
	}
	return text
}
