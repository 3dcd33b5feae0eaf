package trial

import (
	"felix/internal/runrecord"
	"felix/internal/settings"
	"felix/internal/workload"
)

// A trial is lossless if every queue between publisher and subscriber blocks when it is full, instead of dropping messages. This
// file derives that property from the broker and client settings. The answer is yes, almost or no.

// expectLossless returns whether the trial is lossless, judging by the plan alone. For an external broker, the answer is refined
// later from the settings on the broker's admin page.
func (p *Plan) expectLossless() runrecord.Lossless {
	if p.Case.Probe != workload.ProbeNone {
		return runrecord.LosslessYes // a probe measures the bare transport, whose senders wait for slow subscribers
	}
	if p.otherSystem != nil {
		return p.otherSystem.lossless()
	}
	if p.External != nil {
		return losslessOf(dropSettings{}, p.Client.ClientSubQueuePolicy)
	}
	return losslessOf(ownDropSettings(&p.Broker), p.Client.ClientSubQueuePolicy)
}

// dropSettings are the settings that decide where a Felix broker may drop messages. A nil field is unknown.
type dropSettings struct {
	queuePolicy  *string // policy for a full subscriber queue
	writerPolicy *string // policy for a full queue of the goroutine that writes to the subscriber
	unackedWait  *bool   // whether unacknowledged publishes wait for room in the broker
}

func ownDropSettings(b *settings.Broker) dropSettings {
	return dropSettings{&b.SubscriberQueuePolicy, &b.SubscriberLanePolicy, &b.PubIngressWait}
}

// dropSettingsOnPage reads the settings from the configuration that a broker shows on its admin page.
func dropSettingsOnPage(config settings.Document) dropSettings {
	var s dropSettings
	if v, ok := config["subscriber_queue_policy"].Value.(string); ok {
		s.queuePolicy = &v
	}
	if v, ok := config["subscriber_lane_queue_policy"].Value.(string); ok {
		s.writerPolicy = &v
	}
	if v, ok := config["pub_ingress_wait"].Value.(bool); ok {
		s.unackedWait = &v
	}
	return s
}

// losslessOf returns LosslessNo if a subscriber queue in the broker or the client may drop messages. Otherwise it returns
// LosslessAlmost if a setting is unknown or the broker may drop unacknowledged publishes, and LosslessYes if not.
func losslessOf(b dropSettings, clientPolicy string) runrecord.Lossless {
	anyUnknown := b.queuePolicy == nil || b.writerPolicy == nil || b.unackedWait == nil
	drops := func(policy *string) bool { return policy != nil && *policy != "block" }
	switch {
	case drops(&clientPolicy) || drops(b.queuePolicy) || drops(b.writerPolicy):
		return runrecord.LosslessNo
	case anyUnknown || !*b.unackedWait:
		return runrecord.LosslessAlmost
	}
	return runrecord.LosslessYes
}

// promisesLossless reports whether any lost message is a fault. That is so if the user chose the lossless policy, except for a
// server that the user configured and that is known to drop messages. Such a server only has to count its drops.
func (p *Plan) promisesLossless() bool {
	configuredByUs := p.External == nil && p.Serve.Command == ""
	return p.Case.Policy == workload.PolicyLossless && (configuredByUs || p.Lossless != runrecord.LosslessNo)
}
