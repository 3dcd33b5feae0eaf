package survey

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/disk"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// stores is what a survey remembers of the memory store and the file store, which all streams share.
type stores struct {
	probed map[jetstream.StorageType]driver.Told[int64] // the results of probeLimit
	dir    string                                       // of the files, if they have been found on this machine
	sought int                                          // how often they have been looked for
}

// usageAge is how often the nodes of a cluster tell each other what an account has stored.
const usageAge = 1500 * time.Millisecond

// usage is the state of a store, in bytes. A negative limit is none.
type usage struct{ limit, used, reserved int64 }

func usageIn(tier jetstream.Tier, storage jetstream.StorageType) usage {
	if storage == jetstream.MemoryStorage {
		return usage{tier.Limits.MaxMemory, int64(tier.Memory), int64(tier.ReservedMemory)}
	}
	return usage{tier.Limits.MaxStore, int64(tier.Store), int64(tier.ReservedStore)}
}

func storeName(storage jetstream.StorageType) string { return strings.ToLower(storage.String()) }

// pollStores returns the headroom of the account, of the server, and of its disk.
func (v *survey) pollStores(ctx context.Context) (rooms []driver.Room, err error) {
	account, err := ask[*jetstream.AccountInfo](ctx, v.inquiry, "INFO", question{})
	if denied(err) {
		v.always.DoubtUnless("the load fills the stores of JetStream", "the user may not publish to $JS.API.INFO", askingRights)
	} else if err != nil {
		return nil, err
	}
	var page *natsserver.Varz
	if v.server.Admin != nil {
		if page, err = natsserver.FetchVarz(ctx, v.server); err != nil {
			return nil, fmt.Errorf("--broker-admin %s: %w", v.server.Admin.Host, err)
		}
	}
	for _, storage := range []jetstream.StorageType{jetstream.FileStorage, jetstream.MemoryStorage} {
		streams := slices.DeleteFunc(slices.Clone(v.streams), func(l *loadedStream) bool { return l.first.Config.Storage != storage })
		if len(streams) == 0 {
			continue
		}
		ofAccount := v.accountHeadroom(account, storage, streams)
		ofServer := usageOnPage(page, storage)
		if onlyServerLimits := account != nil && len(ofAccount) == 0; onlyServerLimits {
			if ofServer, err = v.serverUsage(ctx, ofServer, usageIn(account.Tier, storage), &streams[0].first.Config); err != nil {
				return nil, err
			}
		}
		rooms = append(rooms, ofAccount...)
		if u, known := ofServer.Get(); known {
			name := fmt.Sprintf("the server's %s store (max_%[1]s_store)", storeName(storage))
			rooms = append(rooms, storeHeadroom(name, u, streams, v.copiesOnNode))
		}
		if storage == jetstream.FileStorage {
			rooms = append(rooms, v.diskHeadroom(page, streams)...)
		}
		if account != nil { // or else the doubt above covers all
			v.doubtStore(streams, ofServer, len(ofAccount) > 0)
		}
	}
	return rooms, nil
}

// doubtStore states the widest doubt about a store. A lone server reserves the limit of an account in its own.
func (v *survey) doubtStore(streams []*loadedStream, ofServer driver.Told[usage], accountHasLimit bool) {
	storage := streams[0].first.Config.Storage
	switch name := storeName(storage); {
	case v.clustered():
		v.always.Doubt("the load fills the "+name+" store of a node", "a cluster does not tell those of its nodes")
	case ofServer.WhyUnknown() != "" && !accountHasLimit:
		ofServer.OrDoubt(&v.always, "the load fills the server's "+name+" store")
	case storage == jetstream.FileStorage && !v.seesDisk():
		v.always.DoubtSpace("the load fills the server's disk within the limit of its store", "NATS does not tell how much is free there",
			"run the bench on the server's machine and as its user, or measure a stream with storage=memory", v.footprint(streams))
	}
}

// footprint counts a message on the disk, in the cache of its file, and in the buffer of each subscriber.
func (v *survey) footprint(streams []*loadedStream) driver.Footprint {
	const copies, ofConnection, ofStream = 2, 64 << 10, 256 << 10
	c, stored := &v.trial.Case, storeHeadroom("", usage{}, streams, replicasOf)
	return driver.Footprint{
		PerMessage: copies*stored.PerMessage + float64(c.Fanout*(c.MessageBytes()+frameBytes)),
		PerConn:    ofConnection, Fixed: int64(len(streams)) * ofStream, Lasting: stored.Lasting,
	}
}

// storeHeadroom returns the headroom of a store that holds so many copies of each stream.
func storeHeadroom(name string, u usage, streams []*loadedStream, copies func(*jetstream.StreamInfo) int64) driver.Room {
	room := driver.Room{Name: name, Size: u.limit, Free: max(0, u.limit-u.used), Frees: true, FreedByDelivery: true}
	bounded := true
	for _, l := range streams {
		growth, limited := l.growth()
		bounded = bounded && limited
		room.AtMost += copies(l.first) * growth
		room.PerMessage += float64(copies(l.first)*l.messageBytes) * l.share()
		room.Frees = room.Frees && l.frees()
		room.FreedByDelivery = room.FreedByDelivery && l.freedByDelivery()
		room.Lasting = room.Lasting || !l.own && !l.frees()
	}
	if !bounded {
		room.AtMost = 0
	}
	const kB = 1000
	each := int64(float64(room.Free) / 2 / room.PerMessage * float64(streams[0].messageBytes) * streams[0].share())
	if streams[0].own && room.PerMessage > 0 && each > kB+streams[0].messageBytes {
		room.Hint = fmt.Sprintf("let the streams discard old messages, with --system-set max_bytes=%dkB", each/kB)
	}
	return room
}

// growth returns by how many bytes the limits of the stream let the load enlarge it.
func (l *loadedStream) growth() (bytes int64, limited bool) {
	const noBound = 1 << 50
	c, held, each := &l.first.Config, float64(l.first.State.Bytes), float64(l.messageBytes)
	most := float64(noBound)
	if c.MaxBytes > 0 {
		most = min(most, float64(c.MaxBytes)-held)
	}
	if c.MaxMsgs > 0 {
		most = min(most, float64(c.MaxMsgs)*each)
	}
	if c.MaxMsgsPerSubject > 0 {
		most = min(most, float64(c.MaxMsgsPerSubject)*float64(len(l.parts)*max(1, l.trial.Case.Subjects))*each)
	}
	return int64(max(0, most) + each), most < noBound
}

func (v *survey) clustered() bool { return v.inquiry.conn.ConnectedClusterName() != "" }

func replicasOf(info *jetstream.StreamInfo) int64 { return int64(max(1, info.Config.Replicas)) }

// copiesOnNode returns 1 if the node that the survey asks holds the stream, and otherwise 0.
func (v *survey) copiesOnNode(info *jetstream.StreamInfo) int64 {
	node := v.inquiry.conn.ConnectedServerName()
	isNode := func(peer *jetstream.PeerInfo) bool { return peer.Name == node }
	if peers := info.Cluster; !v.clustered() || peers == nil || peers.Leader == node || slices.ContainsFunc(peers.Replicas, isNode) {
		return 1
	}
	return 0
}

// accountHeadroom returns the limits of the account, which may be nil. Its usage counts every replica, but the limit of a tier is for one.
func (v *survey) accountHeadroom(account *jetstream.AccountInfo, storage jetstream.StorageType, streams []*loadedStream) (rooms []driver.Room) {
	if account == nil {
		return nil
	}
	byTier := map[string][]*loadedStream{}
	for _, l := range streams {
		tier := ""
		if len(account.Tiers) > 0 {
			tier = fmt.Sprintf("R%d", replicasOf(l.first))
		}
		byTier[tier] = append(byTier[tier], l)
	}
	for _, tier := range slices.Sorted(maps.Keys(byTier)) {
		name, u := fmt.Sprintf("the account's %s store", storeName(storage)), usageIn(account.Tier, storage)
		if tier != "" {
			name, u = name+" of tier "+tier, usageIn(account.Tiers[tier], storage)
			u.limit *= replicasOf(byTier[tier][0].first)
		}
		if u.limit <= 0 {
			continue
		}
		room := storeHeadroom(name, u, byTier[tier], replicasOf)
		if v.clustered() {
			room.Age = usageAge
		}
		rooms = append(rooms, room)
	}
	return rooms
}

const needsAdmin, addAdmin = "only the monitoring port tells its size", "name that port with --broker-admin"

// usageOnPage takes a page that may be nil.
func usageOnPage(page *natsserver.Varz, storage jetstream.StorageType) driver.Told[usage] {
	var u usage
	switch {
	case page == nil:
		return driver.Unknown[usage](needsAdmin).Unless(addAdmin)
	case page.JetStream.Config == nil:
	case storage == jetstream.MemoryStorage:
		u = usage{limit: page.JetStream.Config.MaxMemory, used: page.JetStream.Stats.Memory}
	default:
		u = usage{limit: page.JetStream.Config.MaxStore, used: page.JetStream.Stats.Storage}
	}
	if u.limit <= 0 {
		return driver.Unknown[usage]("the monitoring page does not tell its size")
	}
	return driver.Known(u)
}

// serverUsage completes what the monitoring page has told of the store that holds a stream, for an account without a limit.
func (v *survey) serverUsage(
	ctx context.Context, onPage driver.Told[usage], account usage, stream *jetstream.StreamConfig,
) (_ driver.Told[usage], err error) {
	if _, told := onPage.Get(); told || v.clustered() {
		return onPage, nil
	}
	size, probed := v.stores.probed[stream.Storage]
	if !probed {
		if size, err = probeLimit(ctx, v.inquiry, stream, account); err != nil {
			return onPage, err
		}
		v.stores.probed[stream.Storage] = size
	}
	if limit, known := size.Get(); known {
		return driver.Known(usage{limit: limit, used: account.used}), nil
	}
	return onPage, nil
}

// probeLimit returns the size of a lone server's store without what other accounts have reserved.
//
// No call tells that to a client. But the server checks whether it could reserve the max_bytes of a new stream before it checks
// the rest. So nine requests narrow down the headroom to 5 %. None can succeed: its name is taken, and its max_age is negative.
func probeLimit(ctx context.Context, q *inquiry, existing *jetstream.StreamConfig, account usage) (limit driver.Told[int64], err error) {
	const (
		steps, factor, least = 511, 1.05, 4096 // up to 270 TB

		noMemory, noStorage jetstream.ErrorCode = 10028, 10047
	)
	limitAt := func(step int) int64 { return account.used + int64(least*math.Pow(factor, float64(step))) }
	tooLarge := sort.Search(steps, func(step int) bool {
		stream := question{Name: existing.Name, Storage: &existing.Storage, MaxAge: -1, MaxBytes: limitAt(step) - account.reserved}
		if err != nil || stream.MaxBytes <= 0 {
			return false
		}
		_, answer := ask[struct{}](ctx, q, "STREAM.CREATE."+stream.Name, stream)
		if !turnedDown(answer) {
			err = answer
		}
		refusal, refused := errors.AsType[*jetstream.APIError](answer)
		return refused && (refusal.ErrorCode == noMemory || refusal.ErrorCode == noStorage)
	})
	switch {
	case err != nil || tooLarge == steps:
		return driver.Unknown[int64](needsAdmin), err
	case tooLarge == 0:
		return driver.Known(account.used + 1), nil
	}
	return driver.Known(limitAt(tooLarge - 1)), nil
}

// diskSearches is more than one because an idle server has closed its files, and small because one with a crowd has many.
const diskSearches = 3

// seesDisk reports whether diskHeadroom has found the server's files, or still may.
func (v *survey) seesDisk() bool {
	dir := v.stores.dir
	if dir == "" && v.server.Pid != 0 && v.stores.sought < diskSearches {
		dir = disk.PathInProcess(v.server.Pid, "/")
	}
	_, _, known := disk.Space(dir)
	return known
}

// diskHeadroom returns the disk of a server on this machine, which may have less headroom than its file store. page may be nil.
func (v *survey) diskHeadroom(page *natsserver.Varz, streams []*loadedStream) []driver.Room {
	switch pid := v.server.Pid; {
	case pid == 0 || v.stores.dir != "" || v.stores.sought == diskSearches:
	case page != nil && page.JetStream.Config != nil && filepath.IsAbs(page.JetStream.Config.StoreDir):
		v.stores.dir = disk.PathInProcess(pid, page.JetStream.Config.StoreDir)
	default:
		v.stores.sought++
		v.stores.dir = disk.DirOfOpenFile(pid, "/streams/")
	}
	size, free, known := disk.Space(v.stores.dir)
	if !known {
		return nil
	}
	room := storeHeadroom("the server's disk", usage{limit: size, used: size - free}, streams, v.copiesOnNode)
	if room.AtMost > 0 {
		const largestBlock = 8 << 20 // a file of messages goes only when all of them have
		room.AtMost += min(room.AtMost/2, largestBlock*int64(len(streams)))
	}
	return []driver.Room{room}
}
