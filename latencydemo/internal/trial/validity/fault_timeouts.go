package validity

import (
	"slices"
	"strings"
	"time"

	"felix/internal/record/finding"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
)

// judgeTimeouts names the timeouts of our clients that have expired, unless a stop does.
func judgeTimeouts(j *judgement) {
	timeouts := slices.Concat(optional.OrZero(j.Results.Pubs).Timeouts, optional.OrZero(j.Results.Subs).Timeouts)
	named := func(t role.Timeout) bool {
		return t.Settings == j.StopTimeouts.Publish || t.Settings == j.StopTimeouts.Delivery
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
	i := slices.IndexFunc(j.verdict.Findings, func(f finding.Finding) bool { return f.Code == finding.CodeNotRecovered })
	if i < 0 || j.LoginRefused != "" || settings == "" || j.Fault.AllReceivedSince < since {
		return
	}
	j.verdict.Findings[i] = finding.CodeTimeoutTooShort.Reason(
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

// judgeStops names the timeouts and timers of our clients that may have prolonged the stops of a fault.
func (j *judgement) judgeStops() {
	for _, timeout := range []string{j.StopTimeouts.Delivery, j.StopTimeouts.Publish} {
		if timeout != "" {
			j.Warn(finding.CodeClientTimeout, "client-timeout: a stop ended soon after our client gave up a request (%s): the server may have been ready before",
				timeout)
		}
	}
	judgeTimeouts(j)
	if timer := j.StopTimeouts.QUICTimer; timer != "" {
		j.Warn(finding.CodeClientTimeout, "client-timeout: the broker was back, but idle subscribers notice that only by a timer (--transport-set %s)", timer)
	}
}
