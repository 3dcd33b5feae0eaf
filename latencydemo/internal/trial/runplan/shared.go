package runplan

import (
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure/stamped"
)

// SharedTags returns the tags of a trial if the user has named its streams, so that other people may publish there too.
// Otherwise it returns nil.
func (p *Plan) SharedTags(tag uint32) *stamped.Tags {
	if p.namedStream() == "" {
		return nil
	}
	return &stamped.Tags{First: tag, Count: 1 + uint32(workload.RepliesPerMessage(&p.Case))} // see drive.ReplyTag
}

// namedStream returns the first stream if the user has chosen its name, and otherwise "".
func (p *Plan) namedStream() string {
	switch {
	case p.External != nil && p.External.StreamNamed:
		return p.External.Stream
	case p.Serve.Stream != OwnStream:
		return p.Serve.Stream
	}
	return ""
}
