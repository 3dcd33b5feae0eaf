// Package settings loads the configuration of broker, client and transport. The sources are, from
// lowest to highest precedence: defaults, YAML, FELIX_* environment variables, flags. Unknown names
// and invalid values are errors in every source. The origin of each value is recorded.
//
//	var broker settings.Broker
//	resolved, err := settings.LoadAll(settings.Layers{Environ: os.Environ()}, &broker)
//
// Each setting is one field of the structs below. Parsing, validation and docs/reference/configuration.md are
// all derived from the field's tags:
//
//	key       name in YAML and in flags
//	env       environment variable
//	default   default value
//	unit      unit of a number, such as ms; "bytes" also accepts values such as 64KiB
//	min, max  inclusive bounds
//	zero      0 is allowed although it is below min
//	choices   the valid strings
//	form      required format of a string, list or map
//	secret    the value is hidden in output and errors
//	help      description, also used for docs/reference/configuration.md
//
// After adding or changing a field, regenerate that page:
//
//	go test ./internal/felix/settings -run TestMarkdown -rewrite
//
// Some help texts mention a checkpoint. That is a bounded place on a message's path where the
// message waits or is dropped under load. docs/reference/broker.md explains them:
//
//	1, 2  publishing client: admitted bytes, then the queue of a publish worker
//	3, 4  broker ingress: admitted bytes, then the publish queue
//	5, 6  broker delivery: the queue of a subscription, then that of its writer
//	7     subscribing client: the queue of a subscription
package settings

// Broker contains the settings of the broker. Its zero value does not contain the defaults: fill it
// with [LoadAll] or [Defaults].
type Broker struct {
	// Listeners.
	QUICBind    string `key:"quic_bind" env:"FELIX_QUIC_BIND" default:"127.0.0.1:5000" form:"address" help:"address of the listener (UDP)"`
	MetricsBind string `key:"metrics_bind" env:"FELIX_BROKER_METRICS_BIND" default:"127.0.0.1:8080" form:"loopback" help:"address of the admin HTTP: /live /ready /metrics /stats; loopback only"`

	// Frame size and shutdown.
	MaxFrameBytes        int `key:"max_frame_bytes" env:"FELIX_MAX_FRAME_BYTES" default:"16MiB" unit:"bytes" min:"4KiB" max:"1GiB" help:"largest frame body that is read, at both ends"`
	ShutdownDrainTimeout int `key:"shutdown_drain_timeout_ms" env:"FELIX_SHUTDOWN_DRAIN_TIMEOUT_MS" default:"25000" unit:"ms" min:"0" max:"3600000" help:"how long a stop may drain; 0 closes at once"`

	// Batching of deliveries, and retention for replay.
	EventBatchMaxEvents int   `key:"event_batch_max_events" env:"FELIX_EVENT_BATCH_MAX_EVENTS" default:"64" unit:"events" min:"1" max:"1048576" help:"events joined into one frame; at most fanout_batch_size"`
	EventBatchMaxBytes  int   `key:"event_batch_max_bytes" env:"FELIX_EVENT_BATCH_MAX_BYTES" default:"64KiB" unit:"bytes" min:"1" max:"1GiB" help:"most bytes joined into one frame; a larger published batch is sent unchanged"`
	EventBatchMaxDelay  int   `key:"event_batch_max_delay_us" env:"FELIX_EVENT_BATCH_MAX_DELAY_US" default:"250" unit:"us" min:"0" max:"60000000" help:"how long a feeder waits to fill a frame while the writer is busy; 0: it does not wait"`
	FanoutBatchSize     int   `key:"fanout_batch_size" env:"FELIX_FANOUT_BATCH" default:"64" unit:"events" min:"0" max:"1048576" help:"events a feeder takes at once; 0 or 1: one event a frame (latency profile)"`
	LogCapacity         int   `key:"log_capacity" env:"FELIX_LOG_CAPACITY" default:"1024" unit:"payloads" min:"1" max:"16777216" help:"payloads kept for replay, per stream"`
	RingMaxBytes        int64 `key:"ring_max_bytes" env:"FELIX_RING_MAX_BYTES" default:"64MiB" unit:"bytes" min:"1" help:"bytes kept for replay, per stream"`
	RingMaxBytesTotal   int64 `key:"ring_max_bytes_total" env:"FELIX_RING_MAX_BYTES_TOTAL" default:"256MiB" unit:"bytes" min:"1" help:"bytes kept for replay, over all streams"`

	// Publish path: acks, admission and queueing.
	AckOnCommit       bool  `key:"ack_on_commit" env:"FELIX_ACK_ON_COMMIT" default:"false" help:"ack a publish when it was fanned out instead of when it was accepted"`
	AckWaitTimeout    int   `key:"ack_wait_timeout_ms" env:"FELIX_ACK_WAIT_TIMEOUT_MS" default:"2000" unit:"ms" min:"1" max:"3600000" help:"with ack_on_commit: how long an ack may take"`
	PubIngressWait    bool  `key:"pub_ingress_wait" env:"FELIX_PUB_INGRESS_WAIT" default:"false" help:"checkpoints 3 and 4: publishes wait for room without a deadline instead of being dropped"`
	PublishQueueWait  int   `key:"publish_queue_wait_timeout_ms" env:"FELIX_PUBLISH_QUEUE_WAIT_MS" default:"2000" unit:"ms" min:"1" max:"3600000" help:"checkpoints 3 and 4 together: how long an acked publish may wait for room"`
	PubInflightBytes  int64 `key:"pub_inflight_bytes" env:"FELIX_BROKER_PUBLISH_INFLIGHT_BYTES" default:"64MiB" unit:"bytes" min:"1" help:"checkpoint 3: bytes admitted over all connections; each tenant has a share"`
	PubConnInflight   int64 `key:"pub_conn_inflight_bytes" env:"FELIX_BROKER_PUBLISH_CONN_INFLIGHT_BYTES" default:"16MiB" unit:"bytes" min:"1" help:"checkpoint 3: bytes admitted per connection"`
	PubQueueDepth     int   `key:"pub_queue_depth" env:"FELIX_BROKER_PUB_QUEUE_DEPTH" default:"64" unit:"publishes" min:"1" max:"1048576" help:"checkpoint 4: publishes that each tenant can always queue; all tenants together can queue pub_workers_per_conn times as many"`
	PubWorkersPerConn int   `key:"pub_workers_per_conn" env:"FELIX_BROKER_PUB_WORKERS_PER_CONN" default:"4" unit:"executors" min:"1" max:"1024" help:"executors that process publishes, for all connections together"`
	CoreShards        int   `key:"core_shards" env:"FELIX_CORE_SHARDS" default:"0" unit:"shards" min:"0" max:"1024" help:"threads, each pinned to a CPU, that run publishes and feeders; 0: none"`

	// Delivery path: the queues between a stream and its subscribers.
	SubscriberQueueCapacity int    `key:"subscriber_queue_capacity" env:"FELIX_SUBSCRIBER_QUEUE_CAPACITY" default:"512" unit:"batches" min:"1" max:"16777216" help:"checkpoint 5: batches queued per subscription"`
	SubscriberQueueMaxBytes int64  `key:"subscriber_queue_max_bytes" env:"FELIX_SUBSCRIBER_QUEUE_MAX_BYTES" default:"64MiB" unit:"bytes" min:"1" help:"checkpoint 5: bytes queued per subscription"`
	SubscriberQueuePolicy   string `key:"subscriber_queue_policy" env:"FELIX_SUB_QUEUE_POLICY" default:"drop_new" choices:"block,drop_new,drop_old" help:"checkpoint 5: what happens when the queue is full"`
	SubscriberQueueMaxTotal int64  `key:"subscriber_queue_max_bytes_total" env:"FELIX_SUBSCRIBER_QUEUE_MAX_BYTES_TOTAL" default:"512MiB" unit:"bytes" min:"1" help:"checkpoint 5: bytes queued over all subscriptions, until they are written; each tenant has a share"`
	SubscriberLaneDepth     int    `key:"subscriber_lane_queue_depth" env:"FELIX_SUB_LANE_QUEUE_DEPTH" default:"64" unit:"frames" min:"1" max:"1048576" help:"checkpoint 6: frames queued for a subscription's writer"`
	SubscriberLanePolicy    string `key:"subscriber_lane_queue_policy" env:"FELIX_SUB_LANE_QUEUE_POLICY" default:"drop_new" choices:"block,drop_new,drop_old" help:"checkpoint 6: what happens when the writer's queue is full"`
	SubscriberEgressMax     int64  `key:"subscriber_egress_max_bytes" env:"FELIX_SUBSCRIBER_EGRESS_MAX_BYTES" default:"256MiB" unit:"bytes" min:"1" help:"checkpoint 6: bytes per connection between the subscriber queues and the wire, shared among its subscriptions"`
	MaxSubscriptionsPerConn int    `key:"max_subscriptions_per_conn" env:"FELIX_MAX_SUBSCRIPTIONS_PER_CONN" default:"4096" unit:"subscriptions" min:"1" max:"1048576" help:"subscriptions that one connection may hold"`

	// Limits that protect the broker from misbehaving clients.
	MaxConns            int   `key:"max_conns" env:"FELIX_MAX_CONNS" default:"16384" unit:"connections" min:"1" max:"1048576" help:"authenticated connections; one half is reserved for the tenants, in equal shares"`
	MaxConnsPerAddr     int   `key:"max_conns_per_addr" env:"FELIX_MAX_CONNS_PER_ADDR" default:"4096" unit:"connections" min:"1" max:"1048576" help:"connections of one tenant from one address (IPv6: one /64)"`
	AuthTimeout         int   `key:"auth_timeout_ms" env:"FELIX_AUTH_TIMEOUT_MS" default:"10000" unit:"ms" min:"100" max:"3600000" help:"how long a connection may take until one of its streams has authenticated"`
	LogRepeats          int   `key:"log_repeats" env:"FELIX_LOG_REPEATS" default:"10" unit:"lines" min:"1" max:"1048576" help:"warnings of one kind about clients that are logged within 10 s; one more line counts the rest"`
	AuthFailuresPerAddr int   `key:"auth_failures_per_addr" env:"FELIX_AUTH_FAILURES_PER_ADDR" default:"100" unit:"refusals" min:"1" max:"1048576" help:"failed authentications a minute from one address; above that, each refusal takes a second, and connections that have not authenticated are closed"`
	MaxHandshakes       int   `key:"max_handshakes" env:"FELIX_MAX_HANDSHAKES" default:"2048" unit:"handshakes" min:"2" max:"1048576" help:"handshakes in progress; further clients are refused, and one address may have at most half"`
	HandshakeRate       int   `key:"unverified_handshakes_per_s" env:"FELIX_UNVERIFIED_HANDSHAKES_PER_S" default:"1000" unit:"handshakes" min:"0" max:"1048576" help:"handshakes a second from addresses that are not validated; above that, clients must first prove their address (QUIC Retry), which takes one more round trip"`
	FrameTimeout        int   `key:"frame_timeout_ms" env:"FELIX_FRAME_TIMEOUT_MS" default:"20000" unit:"ms" min:"100" max:"3600000" help:"how long a client may send nothing in the middle of a frame"`
	UnfinishedMaxBytes  int64 `key:"unfinished_max_bytes" env:"FELIX_UNFINISHED_MAX_BYTES" default:"512MiB" unit:"bytes" min:"1" help:"bytes of unfinished frames, over all connections; above that, the connection with most of them is closed. Never less than 2 x max_frame_bytes"`

	// Streams and caches that are registered.
	Streams []string `key:"streams" env:"FELIX_STREAMS" default:"" form:"scopes" help:"registered streams, each tenant/namespace/stream"`
	Caches  []string `key:"caches" env:"FELIX_CACHES" default:"" form:"scopes" help:"registered caches, each tenant/namespace/cache"`

	CacheMaxBytes int64 `key:"cache_max_bytes" env:"FELIX_CACHE_MAX_BYTES" default:"64MiB" unit:"bytes" min:"1" help:"bytes of all caches together; beyond them, the least recently used values are evicted"`

	// Certificate and authentication keys.
	TLSCert  string            `key:"tls_cert" env:"FELIX_TLS_CERT" default:"" unit:"file" help:"certificate (PEM), read again on SIGHUP; if tls_key is empty too, brokerd makes a development certificate"`
	TLSKey   string            `key:"tls_key" env:"FELIX_TLS_KEY" default:"" unit:"file" help:"private key of tls_cert (PEM), read again on SIGHUP"`
	AuthJWKS map[string]string `key:"auth_jwks" env:"FELIX_AUTH_JWKS" default:"" form:"tenants" help:"tenant: file with the tenant's public keys (JWKS), read again on SIGHUP"`

	// Statistics.
	ConnStats int `key:"conn_stats_ms" env:"FELIX_CONN_STATS_MS" default:"250" unit:"ms" min:"0" max:"3600000" help:"interval of connection statistics; 0: only when a connection closes; the variable also makes brokerd log them"`
}

// Client contains the settings of the client library. Fill it with [LoadAll] or [Defaults].
type Client struct {
	// Publishing.
	PublishConnPool       int    `key:"publish_conn_pool" env:"FELIX_PUB_CONN_POOL" default:"4" unit:"connections" min:"1" max:"131072" help:"connections of a publisher"`
	PublishStreamsPerConn int    `key:"publish_streams_per_conn" env:"FELIX_PUB_STREAMS_PER_CONN" default:"2" unit:"QUIC streams" min:"1" max:"1024" help:"publish streams on each connection of a publisher; each has its own worker"`
	PublishQueueDepth     int    `key:"publish_queue_depth" env:"FELIX_PUBLISH_QUEUE_DEPTH" default:"64" unit:"batches" min:"1" max:"1048576" help:"checkpoint 2: batches queued per publish worker"`
	PublishInflightBytes  int64  `key:"publish_inflight_bytes" env:"FELIX_PUBLISH_INFLIGHT_BYTES" default:"4MiB" unit:"bytes" min:"1" help:"checkpoint 1: bytes admitted over all workers"`
	PublishSharding       string `key:"publish_sharding" env:"FELIX_PUB_SHARDING" default:"hash_stream" choices:"hash_stream,rr" help:"hash_stream keeps a stream's order; rr promises none"`

	// Subscribing.
	EventConnPool          int    `key:"event_conn_pool" env:"FELIX_EVENT_CONN_POOL" default:"8" unit:"connections" min:"1" max:"131072" help:"connections that subscriptions are spread over"`
	ClientSubQueueCapacity int    `key:"client_sub_queue_capacity" env:"FELIX_CLIENT_SUB_QUEUE_CAPACITY" default:"256" unit:"frames" min:"1" max:"1048576" help:"checkpoint 7: frames queued per subscription in the client"`
	ClientSubQueuePolicy   string `key:"client_sub_queue_policy" env:"FELIX_CLIENT_SUB_QUEUE_POLICY" default:"drop_new" choices:"block,drop_new,drop_old" help:"checkpoint 7: what happens when the queue is full"`

	// Timeout, frame size and authentication.
	AckTimeout    int    `key:"ack_timeout_ms" env:"FELIX_ACK_TIMEOUT_MS" default:"30000" unit:"ms" min:"1" max:"3600000" help:"how long a publish may wait for its ack"`
	MaxFrameBytes int    `key:"max_frame_bytes" env:"FELIX_MAX_FRAME_BYTES" default:"16MiB" unit:"bytes" min:"4KiB" max:"1GiB" help:"largest frame body that is read, at both ends"`
	AuthTenantID  string `key:"auth_tenant_id" env:"FELIX_AUTH_TENANT" default:"" help:"tenant of auth_token"`
	AuthToken     string `key:"auth_token" env:"FELIX_AUTH_TOKEN" default:"" secret:"true" help:"token (JWT) that every stream is authenticated with"`
}

// Transport contains the QUIC and UDP settings that broker and client share. Fill it with [LoadAll] or [Defaults].
type Transport struct {
	// Flow control.
	ConnRecvWindow   int64 `key:"conn_recv_window" env:"FELIX_CONN_RECV_WINDOW" default:"64MiB" unit:"bytes" min:"64KiB" max:"4GiB" help:"flow-control window of a connection; it never grows"`
	StreamRecvWindow int64 `key:"stream_recv_window" env:"FELIX_STREAM_RECV_WINDOW" default:"16MiB" unit:"bytes" min:"64KiB" max:"4GiB" help:"flow-control window of a QUIC stream; it never grows"`

	// Socket buffers.
	UDPSendBuffer  int  `key:"udp_send_buffer" env:"FELIX_UDP_SEND_BUFFER" default:"8MiB" unit:"bytes" min:"4KiB" max:"1GiB" help:"socket send buffer to request; the system may grant less, which is reported"`
	UDPRecvBuffer  int  `key:"udp_recv_buffer" env:"FELIX_UDP_RECV_BUFFER" default:"8MiB" unit:"bytes" min:"4KiB" max:"1GiB" help:"socket receive buffer to request; the system may grant less, which is reported"`
	UDPBufferForce bool `key:"udp_buffer_force" env:"FELIX_UDP_BUFFER_FORCE" default:"false" help:"ask with SO_*BUFFORCE, which needs CAP_NET_ADMIN"`

	// Packet size.
	PacketSize         int  `key:"packet_size" env:"FELIX_PACKET_SIZE" default:"1200" unit:"bytes" min:"1200" max:"1452" zero:"true" help:"UDP payload of the first packets, and the least of later ones; 0: 1200, which works on every path"`
	PacketSizeAnywhere bool `key:"packet_size_anywhere" env:"FELIX_PACKET_SIZE_ANYWHERE" default:"false" help:"allow packet_size above 1280 towards addresses that are not loopback"`
	MTUDiscovery       bool `key:"mtu_discovery" env:"FELIX_MTU_DISCOVERY" default:"true" help:"path MTU discovery"`

	// How packets pass to and from the kernel.
	GSO           string `key:"gso" env:"FELIX_GSO" default:"auto" choices:"auto,on,off" help:"several packets a send call (UDP segmentation offload, Linux); auto: on"`
	GRO           string `key:"gro" env:"FELIX_GRO" default:"auto" choices:"auto,on,off" help:"several packets a read (UDP receive offload, Linux); auto: on"`
	GSOMerge      string `key:"gso_merge" env:"FELIX_GSO_MERGE" default:"auto" choices:"auto,on,off" help:"join full send calls of the library (20 KiB) up to what the kernel takes at once (64 KiB); auto: on"`
	RawSyscalls   string `key:"raw_syscalls" env:"FELIX_RAW_SYSCALLS" default:"auto" choices:"auto,on,off" help:"reads and small sends do not wake the Go runtime's monitor thread, and with one thread acks are sent last (Linux); auto: on"`
	RecvGateBytes int64  `key:"recv_gate_bytes" env:"FELIX_RECV_GATE_BYTES" default:"0" unit:"bytes" min:"0" max:"1GiB" help:"packets stay in the kernel while a connection has more bytes than this in its receive queue; 0: never"`
	Sockets       string `key:"sockets" env:"FELIX_SOCKETS" default:"own" choices:"own,shared" help:"own: a UDP socket for every dialled connection; shared: one per process and role"`

	// Silent connections.
	IdleTimeout int `key:"idle_timeout_ms" env:"FELIX_IDLE_TIMEOUT_MS" default:"30000" unit:"ms" min:"5000" max:"86400000" zero:"true" help:"time without an answer after which a connection is closed, at least 5 s (a peer takes less for 5 s); 0: never"`
	KeepAlive   int `key:"keep_alive_ms" env:"FELIX_KEEP_ALIVE_MS" default:"10000" unit:"ms" min:"0" max:"86400000" help:"silence after which a ping is sent; 0: none"`

	// Diagnostics.
	Diagnose bool `key:"diagnose" env:"FELIX_DIAGNOSE" default:"false" help:"record what holds each connection back from sending; costs about 16 % of the throughput"`
}
