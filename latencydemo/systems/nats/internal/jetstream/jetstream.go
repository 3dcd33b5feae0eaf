// Package jetstream is the driver of NATS JetStream, whose clients are those of nats.go.
package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"

	"github.com/nats-io/nats.go"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/disk"
	"felix/latencydemo/systems/nats/internal/core"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// Driver implements driver.Driver for NATS JetStream, so that the benchmark can measure it. The server stores and
// acknowledges every message, and subscribers read from the store.
type Driver struct{}

func (Driver) Describe() driver.Traits {
	return driver.Traits{
		Schemes: natsserver.Schemes, Acks: driver.AcksRequired, AdminPage: true, ConcurrentSubscribe: true,
		Groups: true, Stores: true, Creds: true, StopExitCode: natsserver.OldStopExitCode,
		Subjects: true, Separator: ".", StoreLimit: natsserver.SetMaxPerSubject + "=1",
	}
}

// WebSocket implements driver.WebSocketSpeaker.
func (Driver) WebSocket() driver.WebSocket { return core.Driver{}.WebSocket() }

// Names of the settings that JetStream adds to those of core NATS, beside the limits of a stream.
const (
	setStorage      = "storage"
	setSyncInterval = "sync_interval"
	setReplicas     = "replicas"
)

const defaultSyncInterval = "2m"

func (Driver) Settings() []driver.Setting {
	storage := driver.Setting{
		Name:    setStorage,
		Help:    "where the server keeps messages",
		Default: "file",
		Values:  []string{"file", "memory"},

		ByClient: true,
	}
	syncInterval := driver.Setting{
		Name:    setSyncInterval,
		Help:    "how often files are synced to the disk, or always: before each ack",
		Default: defaultSyncInterval,
	}
	replicas := driver.Setting{
		Name:     setReplicas,
		Help:     "servers of a cluster that keep each message",
		Default:  "1",
		Values:   []string{"1", "2", "3", "4", "5"},
		ByClient: true,
	}
	maxBytes := driver.Setting{
		Name:     natsserver.SetMaxBytes,
		Help:     "size of a stream, as 1GiB, beyond which it discards its oldest messages",
		Default:  noLimit,
		ByClient: true,
	}
	maxMsgs := driver.Setting{
		Name:     natsserver.SetMaxMsgs,
		Help:     "messages of a stream, beyond which it discards its oldest",
		Default:  noLimit,
		ByClient: true,
	}
	maxPerSubject := driver.Setting{
		Name:     natsserver.SetMaxPerSubject,
		Help:     "messages of a subject, beyond which it discards its oldest",
		Default:  noLimit,
		ByClient: true,
	}
	ofStreams := []driver.Setting{storage, syncInterval, replicas, maxBytes, maxMsgs, maxPerSubject}
	return slices.Concat(natsserver.Settings(), ofStreams, clientSettings)
}

// Promise derives the meaning of an ack from the streams' storage and the file system, and the fate of a slow subscriber
// from the streams' limits. It rejects workloads without acks.
func (Driver) Promise(t *driver.Trial) (runrecord.Promise, error) {
	p := runrecord.Promise{Ack: runrecord.AckStored, SlowReader: runrecord.SlowCatchUp, Batch: t.Batch()}
	if t.Case.Acks == workload.AcksNone {
		return p, errors.New("without acks the server may drop what it has no time to store")
	}
	if t.Set[factDiscard] == "" { // the server has not told yet what its streams are like
		if _, err := newStreamConfig(t); err != nil {
			return p, err
		}
	}
	if _, err := parseClientOptions(t); err != nil {
		return p, err
	}
	if err := cmp.Or(natsserver.CheckTLSFirst(t), checkBacklogFits(t)); err != nil {
		return p, err
	}
	fileSystem := t.Set[factFileSystem]
	if fileSystem == "" && !t.UsersServer { // the server does not run yet
		fileSystem = disk.FileSystemOf(os.TempDir())
	}
	switch {
	case anyStream(t, setStorage, "memory") || anyStream(t, factPersistMode, "async"):
		p.Ack = runrecord.AckReceived
	case t.Set[setSyncInterval] == "always" && !disk.InMemory(fileSystem):
		p.Ack = runrecord.AckSynced
		p.AckAssumed = t.Assumed(setSyncInterval) || fileSystem == ""
	}
	if streamsDiscard(t) {
		p.SlowReader = runrecord.SlowDrops
	}
	if t.Case.Members() > 1 {
		p.Order = driver.OrderNone // a message whose ack is missing is sent again, after later ones
	}
	if (t.Case.Members() > 1 || workload.Has(&t.Case, workload.PlannedOutage)) && p.SlowReader != runrecord.SlowDrops {
		p.Delivery = driver.AtLeastOnce
	}
	if t.Case.Fault.Kills() && anyStream(t, setStorage, "memory") {
		return p, errors.New("storage=memory: the streams would end with the server that --fault kills")
	}
	return p, nil
}

func (Driver) Serve(t *driver.Trial, at driver.Listen) driver.Command {
	conf := fmt.Sprintf("store_dir: %q", at.Dir)
	if interval := t.Set[setSyncInterval]; interval != defaultSyncInterval { // a server before 2.10 refuses the key
		conf += fmt.Sprintf(", sync_interval: %q", interval)
	}
	return natsserver.Command(t, at, "jetstream { "+conf+" }\n")
}

func (Driver) Publishers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Publishers, error) {
	o, err := parseClientOptions(t)
	if err != nil {
		return nil, err
	}
	p := &publishers{Failure: driver.NewFailure(), subjects: s.Streams, spread: natsserver.SpreadOf(t)}
	p.conns, err = clients.DialAll(ctx, t.Case.PubConns, func() (*publisherConn, error) { return dialPublisher(ctx, t, s, &o, p.Failure) })
	if err != nil {
		p.closeConns()
		return nil, err
	}
	return p, nil
}

// publishers spreads the publishers of one process over its connections, round-robin.
type publishers struct {
	*driver.Failure
	conns    []*publisherConn
	subjects []string // by stream
	spread   driver.Spread
}

func (p *publishers) Publisher(i int) driver.Publisher {
	return &publisher{conn: p.conns[i%len(p.conns)], subjects: p.subjects, spread: p.spread}
}

func (p *publishers) Flush(ctx context.Context) error {
	for _, c := range p.conns {
		if err := c.window.Drain(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p *publishers) Close(ctx context.Context) error {
	defer p.closeConns()
	if p.Err() != nil {
		return nil // the trial has reported the failure, and the missing acks will not come
	}
	return p.Flush(ctx)
}

func (p *publishers) closeConns() {
	for _, c := range p.conns {
		c.close()
	}
}

type publisher struct {
	conn     *publisherConn
	subjects []string
	spread   driver.Spread
	payloads driver.Batch
}

// PublishFunc waits until the connection has room for the whole batch, and then sends each payload
// as a message of its own.
func (p *publisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), _ workload.Acks,
) (driver.Ack, error) {
	if err := p.conn.enter(ctx, len(sizes)); err != nil {
		return nil, err
	}
	answer := driver.NewAnswer(len(sizes))
	for _, payload := range p.payloads.Make(sizes, fill) {
		p.conn.publish(&nats.Msg{Subject: p.spread.Subject(p.subjects[stream], payload), Data: payload}, answer)
	}
	return answer, nil
}

// Sources implements driver.SelfReporter.
func (Driver) Sources(t *driver.Trial, nodes []*driver.Server, admins []*url.URL) []driver.Source {
	return natsserver.Sources(t, nodes[0], admins)
}
