package brokertest

import "felix/internal/felix/wire"

// Header is the header of a frame, and Flags in it tell the kind of its body.
type (
	Header = wire.Header
	Flags  = wire.Flags
)

// The bits of Flags. A frame without any holds a Message.
const (
	FlagPublish            = wire.FlagPublish
	FlagEventPerSubscriber = wire.FlagEventPerSubscriber
	FlagEventShared        = wire.FlagEventShared
	FlagAcked              = wire.FlagAcked
	FlagPublishAck         = wire.FlagPublishAck
	FlagEventOffsets       = wire.FlagEventOffsets
	OriginalV1Flags        = wire.OriginalV1Flags // assumed of a peer that announces none
	KnownFlags             = wire.KnownFlags
)

// The binary frames that a broker sends.
type (
	EventBatch = wire.EventBatch
	PublishAck = wire.PublishAck
)

// Message is a frame in JSON: one of the requests and replies below.
type Message = wire.Message

// The requests of a client.
type (
	Auth           = wire.Auth
	Publish        = wire.Publish
	PublishMany    = wire.PublishMany
	Subscribe      = wire.Subscribe
	CacheGet       = wire.CacheGet
	CachePut       = wire.CachePut
	ReplayProgress = wire.ReplayProgress
	PublishJoined  = wire.PublishJoined
)

// Series names the streams that an Auth or a Subscribe replaces.
type Series = wire.Series

// JoinLimits are what an AuthOK offers for PublishJoined.
type JoinLimits = wire.JoinLimits

// The replies and events of a broker.
type (
	OK                   = wire.OK
	Error                = wire.Error
	AuthOK               = wire.AuthOK
	PublishOK            = wire.PublishOK
	PublishError         = wire.PublishError
	Subscribed           = wire.Subscribed
	SubscribeCursorError = wire.SubscribeCursorError
	EventStreamHello     = wire.EventStreamHello
	Event                = wire.Event
	EventNotice          = wire.EventNotice
	EventMany            = wire.EventMany
	CacheOK              = wire.CacheOK
	CacheValue           = wire.CacheValue
)
