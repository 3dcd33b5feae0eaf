package cputime

import (
	"strings"

	"github.com/google/pprof/profile"
)

// groupInQUIC returns the part of quic-go that has spent a sample. frames begin in quic-go or in a cipher, innermost first. A
// helper, such as a list or a clock, counts for the part that has called it. The result is noGroup if quic-go has called none.
func groupInQUIC(frames []*profile.Line) Group {
	inCipher, inQUIC := false, false
	for _, f := range frames {
		switch group := groupOfFrame(f); {
		case group == Crypto:
			inCipher = true
		case group == QUICOther && inCipher:
			return QUICCrypto
		case group == QUICOther:
			inQUIC = true
			if part := partOfQUIC(f.Function.Name); part != noGroup {
				return part
			}
		case group != noGroup && inQUIC:
			return QUICOther
		case group != noGroup:
			return noGroup
		}
	}
	if inQUIC {
		return QUICOther
	}
	return noGroup
}

func partOfQUIC(function string) Group {
	name := strings.TrimPrefix(function, "github.com/quic-go/quic-go")
	for _, part := range quicParts {
		if hasAnyPrefix(name, part.prefixes) {
			return part.group
		}
	}
	return noGroup
}

// quicParts holds how the names of quic-go's functions go on after the path of its module. The first match wins.
var quicParts = []struct {
	group    Group
	prefixes []string
}{
	{QUICCrypto, []string{"/internal/handshake."}},
	{QUICAcks, []string{
		"/internal/ackhandler.", "/internal/congestion.", "/internal/utils.(*RTTStats)", ".(*Conn).handleAckFrame",
		"/internal/wire.(*AckFrame)", "/internal/wire.parseAckFrame", "/internal/wire.(*FrameParser).ParseAckFrame",
	}},
	{QUICStreams, []string{
		".(*Stream)", ".(*SendStream)", ".(*sendStream", ".(*ReceiveStream)", ".(*frameSorter)", ".(*framer)",
		".(*streamsMap)", ".(*incomingStreamsMap", ".(*outgoingStreamsMap",
		"/internal/flowcontrol.", ".(*streamFlowController)", ".(*connectionFlowController)", ".(*receiveFlowController)",
	}},
	{QUICPacking, []string{
		".(*packetPacker)", ".(*packetUnpacker)", ".(*packetBuffer)", ".getPacketBuffer", ".getLargePacketBuffer",
		"/internal/wire.(*FrameParser)", "/internal/wire.ParseConnectionID", "/internal/wire.ParsePacket",
	}},
}
