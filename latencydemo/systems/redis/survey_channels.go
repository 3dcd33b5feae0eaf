package redis

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/redis/resp"
)

// Survey implements driver.Surveyor. A channel stores nothing, but what waits for a subscriber counts towards the maxmemory of
// its node, and towards the limit of its output buffer.
func (pubSub) Survey(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Survey, error) {
	const headerBytes = 64
	payload := float64(t.Case.MessageBytes() + headerBytes)
	return clients.SurveyEach(t, s, func(node *driver.Server) driver.Survey {
		others := &otherSubscribers{trial: t, node: node, payload: payload, hint: "name a channel with --stream to which nobody else subscribes"}
		others.harm = "the server cuts off other subscribers of " + clients.InDoubts(node)
		v := &survey{questioner: questioner{server: node, dial: dial}, payload: payload, sizeRatio: sizeRatio(&t.Case), more: others.addRoom}
		if t.Case.LargestMessage() >= uncountedFrom(t) {
			others.uncounted = &uncountedOutput{survey: v}
		}
		_ = v.asking(ctx, func(c *resp.Client) error { // after an error they stay unknown
			v.learnConfig(ctx, c)
			others.doubtNodes(ctx, c, 1+len(s.Spare))
			others.count = node.BeforeClients("subscribers", func() driver.Told[int64] { return others.askCount(ctx, c, v) })
			others.find(ctx, c, v.config)
			others.expectNewcomers(ctx, c)
			return nil
		})
		copies := int64(t.Case.Fanout)
		if node.Share != nil {
			copies = min(copies, int64(node.Share.Subscribers))
		}
		if n, known := others.count.Get(); known {
			copies += n
		}
		v.load = driver.Room{PerMessage: payload * float64(max(1, copies)), Frees: true, Hint: moreMemoryHint}
		v.buffered.PerMessage = v.load.PerMessage * rounding
		v.footprint = driver.Footprint{
			PerMessage: payload * rounding * float64(copies), Fixed: int64(t.Case.PubConns * t.Case.LargestMessage()), FreedByDelivery: others.count == nobody,
		}
		if others.count == nobody {
			v.buffered.AtMost = mostBuffered(t, v.buffered.PerMessage)
		}
		return v
	}), nil
}

// mostBuffered returns what the trial's own clients can take of the memory of clients, or 0 if no lead bounds that.
func mostBuffered(t *driver.Trial, perMessage float64) int64 {
	c := &t.Case
	lead := cmp.Or(int64(c.Lead), pubSub{}.MaxBacklog(t))
	if c.Load != workload.LoadSaturate || t.End != driver.BothEnds || lead == 0 {
		return 0
	}
	messages := float64(lead)/float64(c.MessageBytes())*float64(c.AllStreams()) + float64(c.AllPublishers()*c.Batch)
	return int64(messages*perMessage) + bytesOfConns(c)
}

// otherSubscribers are the subscribers of others on a node that get the load.
type otherSubscribers struct {
	trial      *driver.Trial
	node       *driver.Server
	payload    float64
	harm, hint string

	count     driver.Told[int64] // of one channel, before the trial
	lastID    driver.Told[int64] // of the clients that had subscribed to anything; later ones have higher ids
	limit     driver.Told[bufferLimit]
	elsewhere driver.Look // has a doubt if there may be more on nodes that the bench does not ask

	// haveCome reports whether more have subscribed since. It is nil if nobody can get the load.
	haveCome  func(context.Context, *resp.Client) (bool, error)
	uncounted *uncountedOutput // nil if the server counts the whole load as output
}

var nobody = driver.Known[int64](0)

// find learns their limit and, unless o.count rules them out, who they may be.
func (o *otherSubscribers) find(ctx context.Context, c *resp.Client, conf driver.Told[config]) {
	o.limit = driver.Unknown[bufferLimit]("CONFIG GET does not tell " + limitKey).Unless(conf.Remedy())
	values, _ := conf.Get()
	if limit, told := limitIn(values[limitKey], "pubsub"); told {
		o.limit = driver.Known(limit)
	}
	if o.count == nobody {
		return
	}
	o.lastID = o.node.BeforeClients("last id", func() driver.Told[int64] {
		listed, _ := askBuffers(ctx, c, "pubsub") // which is unknown after an error
		buffers, known := listed.Get()
		if !known {
			return driver.Unknown[int64](listed.WhyUnknown()).Unless(listed.Remedy())
		}
		return driver.Known(slices.Max(append(slices.Collect(maps.Keys(buffers)), 0)))
	})
	if o.lastID == nobody {
		o.count = nobody
	}
}

// askCount sends a marker unless PUBSUB shows that nobody subscribes. No command lists patterns, but the reply to PUBLISH counts
// those that match, and needs no further right. On a path, only the check of the path may send. Nor does a run that v refuses.
func (o *otherSubscribers) askCount(ctx context.Context, c *resp.Client, v *survey) driver.Told[int64] {
	switch subscribed, err := o.maySubscribe(ctx, c); {
	case err == nil && !subscribed:
		return nobody
	case o.trial.End != driver.BothEnds:
		return driver.Unknown[int64]("Redis does not tell who subscribes to an end of the path")
	}
	var look driver.Look
	_ = v.addOwnRooms(ctx, c, &look) // the marker meets the same error
	if look.Add(o.elsewhere); o.node.Admit(look) != nil {
		return driver.Unknown[int64]("the bench has not asked who subscribes")
	}
	return o.countBeyond(ctx, c, 0)
}

// countBeyond sends markers, and returns by how many a channel has more subscribers than expected.
func (o *otherSubscribers) countBeyond(ctx context.Context, c *resp.Client, expected int64) driver.Told[int64] {
	return clients.CountSubscribers(o.trial, o.node, '.', func(channel string) driver.Told[int64] {
		n, err := c.Do(ctx, "PUBLISH", channel, string(clients.Marker(o.trial))).Int()
		if err != nil {
			return unanswered[int64]("PUBLISH", err).Unless("allow the user +publish and the channel")
		}
		return driver.Known(max(0, n-expected))
	})
}

// maySubscribe reports whether anybody has subscribed to a pattern, or to a channel that begins as all those of the trial do.
func (o *otherSubscribers) maySubscribe(ctx context.Context, c *resp.Client) (bool, error) {
	if patterns, err := c.Do(ctx, "PUBSUB", "NUMPAT").Int(); err != nil || patterns > 0 {
		return true, err
	}
	prefix := o.node.Streams[0]
	for _, stream := range o.node.Streams {
		for !strings.HasPrefix(stream, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
	}
	channels := c.Do(ctx, "PUBSUB", "CHANNELS", globEscaper.Replace(prefix)+"*")
	return len(channels.Items) > 0, channels.Err
}

// outputBuffers has the bytes that wait for each client, by its id.
type outputBuffers map[int64]int64

const anyClient = math.MaxInt64

func (b outputBuffers) fullestUpTo(lastID int64) (fullest int64) {
	for id, bytes := range b {
		if id <= lastID {
			fullest = max(fullest, bytes)
		}
	}
	return fullest
}

func askBuffers(ctx context.Context, c *resp.Client, class string) (driver.Told[outputBuffers], error) {
	list := c.Do(ctx, "CLIENT", "LIST", "TYPE", class)
	if err := list.Err; err != nil {
		return unanswered[outputBuffers]("CLIENT LIST", err), unlessRefusal(err)
	}
	buffers := outputBuffers{}
	for line := range strings.Lines(list.Text) {
		id, noID := strconv.ParseInt(clientField(line, "id"), 10, 64)
		bytes, noBytes := strconv.ParseInt(clientField(line, "omem"), 10, 64)
		if noID != nil || noBytes != nil {
			return driver.Unknown[outputBuffers]("CLIENT LIST does not tell the output buffers"), nil
		}
		buffers[id] = bytes
	}
	return driver.Known(buffers), nil
}

// askFullest returns the most bytes that wait for one of them. CLIENT LIST names no channels, so any older subscriber counts.
// Once more have come, so do all, because nothing tells those from the trial's own.
func (o *otherSubscribers) askFullest(ctx context.Context, c *resp.Client, come bool) (driver.Told[int64], error) {
	lastID, known := o.lastID.Get()
	if come {
		lastID = anyClient
	} else if !known {
		return o.lastID, nil
	}
	listed, err := askBuffers(ctx, c, "pubsub")
	buffers, known := listed.Get()
	if !known {
		return driver.Unknown[int64](listed.WhyUnknown()).Unless(listed.Remedy()), err
	}
	return driver.Known(o.uncounted.addTo(buffers.fullestUpTo(lastID))), nil
}

// addRoom keeps below the soft limit too, because a subscriber that is stuck above it goes after the run.
func (o *otherSubscribers) addRoom(ctx context.Context, c *resp.Client, look *driver.Look) error {
	look.Add(o.elsewhere)
	limit, told := o.limit.Get()
	if o.haveCome == nil || told && limit.lowest() == 0 {
		return nil
	}
	if !told {
		limit, _ = parseLimit(o.trial.Set[setOutputBuffer]) // Promise has checked it
	}
	room := driver.Room{
		Name: "the output buffer of another subscriber (" + limitKey + phrase.Either(told, ")", ", assumed)"), WhenFull: driver.CutsOffReaders,
		Size: limit.lowest(), Free: limit.lowest(), PerMessage: o.payload * rounding, Hint: o.hint,
	}
	come, err := o.haveCome(ctx, c)
	if err != nil {
		return err
	}
	if o.count == nobody && !come {
		o.uncounted.addTo(0)
		if room.Vacant, room.Size = true, max(room.Size, int64(limit.hard)); room.Size > 0 { // only that limit strikes at once
			look.Rooms = append(look.Rooms, room)
		}
		return nil
	}
	fullest, err := o.askFullest(ctx, c, come)
	if err != nil {
		return err
	}
	waiting, seen := fullest.OrDoubt(look, o.harm)
	if seen && !told {
		o.limit.OrDoubt(look, o.harm)
	}
	if _, exist := o.count.Get(); !exist && !seen || limit.lowest() == 0 {
		return nil
	}
	if seen {
		room.Free, room.Frees, room.Guessed = max(0, room.Size-waiting), true, true
	} else {
		room.Unseen, room.Hint = fullest.WhyUnknown(), room.Hint+", or allow the user +client|list"
	}
	look.Rooms = append(look.Rooms, room)
	return nil
}

// doubtNodes notes if messages may reach more than so many nodes. A PUBLISH goes to all replicas, and to a whole cluster.
func (o *otherSubscribers) doubtNodes(ctx context.Context, c *resp.Client, asked int) {
	further := nobody
	if _, clustered := serverVersion(ctx, c); clustered {
		nodes := c.Do(ctx, "CLUSTER", "NODES")
		if further = driver.Known(int64(strings.Count(nodes.Text, "\n") - 1)); nodes.Err != nil {
			further = unanswered[int64]("CLUSTER NODES", nodes.Err)
		}
	} else if info, err := askInfo(ctx, c, "replication"); err == nil { // or else each look states that INFO is missing
		further = info.figure("connected_slaves")
	}
	if n, _ := further.OrDoubt(&o.elsewhere, o.harm); n >= int64(asked) {
		o.elsewhere.DoubtUnless(o.harm, "its messages also reach nodes that neither --broker nor --sub-broker names", "name all nodes")
	}
}
