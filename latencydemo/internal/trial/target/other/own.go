package other

import (
	"felix/internal/machine/remains"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

// This file decides which messages a run may take away from a server.

func (o *otherSystem) tags() remains.Tags {
	tags := remains.Tags{First: o.tag, Count: uint32(1 + o.trial.Case.Fanout)}
	if textStamps := o.trial.Sample != nil; textStamps {
		tags.File = o.trial.Case.PayloadFile.SHA256
	}
	return tags
}

// ownPayloads returns the driver.Server.IsOwnPayload of the run that has the list and the tags.
func ownPayloads(list *remains.List, tags remains.Tags) func([]byte) bool {
	return func(payload []byte) bool {
		list.Examined.Add(1)
		if tags.File != "" {
			head, ok := stamped.SoleText(payload)
			if text := head.Text(); ok && workload.IsPayloadOf(tags.File, payload, text[:]) {
				return isOwnText(head, tags)
			}
		}
		stamp, err := stamped.ParseStamp(payload)
		return err == nil && tags.Contain(stamp.Tag) || measure.IsOurs(payload, tags.First)
	}
}

// ownOutputs returns the driver.Server.Ours of a far end.
func ownOutputs(tag uint32) func([]byte) bool {
	return func(payload []byte) bool {
		if measure.IsOurs(payload, tag) {
			return true
		}
		head, ok := stamped.SoleText(payload)
		return ok && isOwnText(head, remains.Tags{First: tag, Count: 1})
	}
}

func isOwnText(head stamped.Head, tags remains.Tags) bool {
	stamp, _ := stamped.ParseStamp(head[:]) // fails only for a marker
	return head.IsMarker() || tags.Contain(stamp.Tag)
}
