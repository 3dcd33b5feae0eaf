package validity

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// judgeTimeouts names the timeouts of our clients that have expired, unless a stop of f does.
func judgeTimeouts(j *judgement, f *runrecord.Fault) {
	timeouts := slices.Concat(optional.OrZero(j.Results.Pubs).Timeouts, optional.OrZero(j.Results.Subs).Timeouts)
	named := func(t role.Timeout) bool {
		return t.Settings == optional.OrZero(f.PublishStop).ClientTimeout || t.Settings == optional.OrZero(f.DeliveryStop).ClientTimeout
	}
	if settings := settingsOf(timeouts, named); settings != "" {
		j.Warn(finding.CodeTimeoutExpired, "timeout-expired: our clients stopped waiting for a silent server (%s)", settings)
	}
	excuseSlowRecovery(j, timeouts)
}

// excuseSlowRecovery blames the bench for a missing recovery if messages still arrived at the end, while our clients kept giving up.
// The server may then only have been slower than their timeouts allow.
func excuseSlowRecovery(j *judgement, timeouts []role.Timeout) {
	const lately = 20 * time.Second
	since := j.Fault.UpdatedAt - int64(lately)
	settings := settingsOf(timeouts, func(t role.Timeout) bool { return t.At < since })
	i := slices.IndexFunc(j.Findings, func(f finding.Finding) bool { return f.Code == finding.CodeNotRecovered })
	if i < 0 || j.LoginRefused != "" || settings == "" || j.Fault.AllReceivedSince < since {
		return
	}
	j.Findings = slices.Clone(j.Findings)
	j.Findings[i] = finding.CodeTimeoutTooShort.Reason(
		"timeout-too-short: messages arrived again after the fault, but our clients kept giving up (%s)", settings)
}

// settingsOf lists each setting once.
func settingsOf(timeouts []role.Timeout, leaveOut func(role.Timeout) bool) string {
	var settings []string
	for _, t := range timeouts {
		if !leaveOut(t) && !slices.Contains(settings, t.Settings) {
			settings = append(settings, t.Settings)
		}
	}
	slices.Sort(settings)
	return strings.Join(settings, ", ")
}

// judgeStops names the timeouts and timers of our clients that may have prolonged the stops of f, and notes a timer in f.
func (j *judgement) judgeStops(f *runrecord.Fault) {
	for _, stop := range []*runrecord.Stop{f.DeliveryStop, f.PublishStop} {
		if stop != nil && stop.ClientTimeout != "" {
			j.Warn(finding.CodeClientTimeout, "client-timeout: a stop ended soon after our client gave up a request (%s): the server may have been ready before",
				stop.ClientTimeout)
		}
	}
	judgeTimeouts(j, f)
	if timer := quicTimerOf(j.Plan, f); timer != "" {
		f.DeliveryStop.ClientTimeout = timer
		j.Warn(finding.CodeClientTimeout, "client-timeout: the broker was back, but idle subscribers notice that only by a timer (--transport-set %s)", timer)
	}
}

// quicTimerOf returns the setting of Felix's subscribers that has decided the length of a delivery stop, or "". A
// subscriber sends nothing but pings, and a restarted broker can only answer.
func quicTimerOf(p *runplan.Plan, f *runrecord.Fault) string {
	if !p.Traits.QUIC || f == nil || f.DeliveryStop == nil || f.EndedAtNs == nil {
		return ""
	}
	stop := time.Duration(f.DeliveryStop.Ns)
	late := time.Duration(f.DeliveryStop.AtNs-*f.EndedAtNs) + stop
	idle := time.Duration(p.Transport.IdleTimeout) * time.Millisecond
	ping := time.Duration(p.Transport.KeepAlive) * time.Millisecond
	if idle > 0 {
		ping = min(ping, idle/2) // as quic-go does
	}
	// A command may end long before the broker is back. Then only a stop of the timer's length points to the timer.
	setBy := func(timer time.Duration) bool {
		return stop > timer*9/10 && late > min(time.Second, timer/2) && (p.Case.Fault.Kills() || stop < timer+time.Second)
	}
	switch {
	case idle > 0 && setBy(ping+idle):
		return fmt.Sprintf("idle_timeout_ms=%d", idle.Milliseconds())
	case ping > 0 && setBy(ping):
		return fmt.Sprintf("keep_alive_ms=%d", ping.Milliseconds())
	}
	return ""
}
