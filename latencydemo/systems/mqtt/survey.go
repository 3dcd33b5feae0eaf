package mqtt

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// The clients publish nothing as retained, and have identifiers and shared subscriptions of their own. So a load can take from
// others only the room in their queues and in the server. MQTT has no way to ask for either.

// survey implements driver.Survey for one node.
type survey struct {
	trial *driver.Trial
	node  *driver.Server

	subscribed    driver.Told[int64] // 1 if others subscribe to a topic of the load, and otherwise 0
	offline       driver.Told[int64] // persistent sessions without a connection, whatever their topics
	stored        driver.Told[int64] // messages before the run, which may all be in one queue
	drops         *dropWatch         // nil unless those of the server may be the load's doing, and may hit others
	droppedBefore uint64             // by the watches that outages have ended

	expectsNewcomers bool        // the server tells that nobody subscribes to the sibling of the load's topics
	asking           *inspection // for that question; nil before the first
}

var nobody, somebody = driver.Known[int64](0), driver.Known[int64](1)

const otherTopic = "name a topic with --stream to which nobody else subscribes"

// Survey implements driver.Surveyor.
func (system) Survey(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Survey, error) {
	return clients.SurveyEach(t, s, func(node *driver.Server) driver.Survey {
		v := &survey{trial: t, node: node}
		v.subscribed = node.BeforeClients("subscribed", func() driver.Told[int64] { return v.askSubscribed(ctx) })
		if v.subscribed != nobody && isMosquitto(t) {
			v.watchStatistics(ctx)
		}
		v.expectsNewcomers = v.subscribed == nobody && nobody == node.BeforeClients("sibling", func() driver.Told[int64] {
			if found, err := v.askSibling(ctx); found || err != nil {
				v.Close()
				return somebody
			}
			return nobody
		})
		return v
	}), nil
}

// admitMarkers refuses a run whose first marker could take the last place in the queue of an offline session. Only mosquitto tells of those.
func admitMarkers(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	if t.End != driver.BothEnds || s.AcceptsDoubts() {
		return nil
	}
	supposed := *t
	supposed.Facts = &driver.Facts{Server: "mosquitto of any version"}
	w, err := dialDropWatch(ctx, &supposed, s, sysOffline, sysSessions, sysConnected, sysStored, sysRetained)
	if errors.Is(err, driver.ErrUnknown) {
		return nil
	} else if err != nil {
		return err
	}
	defer w.Close()
	if !t.FollowsCheck { // the retained counts may be out of date, or have expired
		w.awaitRenewal(ctx, renewalPatience(ctx))
	}
	var look driver.Look
	if offline, _ := w.offline().Get(); offline > 0 && !w.hasEmptyQueues() {
		look.DoubtUnless("even one message crowds out those of a subscriber that is offline",
			"messages wait on the server, and it does not tell the topics of its "+phrase.Count(offline, "offline session"),
			"try again when those have fetched their messages")
	}
	return s.Admit(look)
}

// dialVersion5 connects with the version of MQTT in which a server can tell that nobody subscribes.
func (v *survey) dialVersion5(ctx context.Context) (*inspection, error) {
	t := *v.trial
	t.Set = maps.Clone(t.Set)
	t.Set[setVersion] = "5"
	return dialInspection(ctx, &t, v.node)
}

// askSibling reports whether somebody subscribes to a wildcard that covers the load.
func (v *survey) askSibling(ctx context.Context) (found bool, err error) {
	if v.asking == nil || v.asking.hasEnded() {
		in, err := v.dialVersion5(ctx)
		if err != nil {
			return false, err
		}
		v.asking = in
	}
	v.asking.unmatched.Store(false)
	err = v.asking.probe(ctx, clients.Sibling(v.trial, v.node, '/'))
	return err == nil && !v.asking.unmatched.Load(), err
}

// askSubscribed sends markers. In MQTT 5 a server may answer that a message has no subscriber (section 3.4.2.1), and mosquitto
// does. That covers wildcards and offline sessions, and needs no right to $SYS.
func (v *survey) askSubscribed(ctx context.Context) driver.Told[int64] {
	untold := driver.Unknown[int64]("the server does not tell who subscribes")
	t := v.trial
	if t.End != driver.BothEnds || versionOf(t) == version311 && !isMosquitto(t) { // the middle of a path subscribes too
		return untold
	}
	in, err := v.dialVersion5(ctx)
	if err != nil {
		return untold
	}
	defer in.Close()
	if most := in.limits.qos; most != nil && *most == 0 {
		return untold
	}
	return clients.CountSubscribers(t, v.node, '/', func(topic string) driver.Told[int64] {
		in.unmatched.Store(false)
		err := in.probe(ctx, topic)
		switch refusal, refused := errors.AsType[*refusalError](err); {
		case err == nil && in.unmatched.Load(), refused && refusal.code == packets.PubackNotAuthorized: // which Probe then reports
			return nobody
		case err == nil && isMosquitto(t):
			return somebody
		}
		return untold.Unless(phrase.Either(err == nil, otherTopic+", if the server tells that, as mosquitto does", ""))
	})
}

// watchStatistics sets v.offline, v.stored and v.drops.
func (v *survey) watchStatistics(ctx context.Context) {
	w, err := dialDropWatch(ctx, v.trial, v.node, sysOffline, sysSessions, sysConnected, sysStored)
	if err != nil {
		v.offline = offlineUntold
		return
	}
	v.offline = v.node.BeforeClients("offline", func() driver.Told[int64] {
		if v.subscribed == somebody { // the retained counts may be out of date, or have expired
			w.awaitRenewal(ctx, renewalPatience(ctx))
		}
		return w.offline()
	})
	v.stored = v.node.BeforeClients("stored", w.stored)
	if v.subscribed == somebody || !w.dropsAlready() {
		v.drops = w
	} else {
		w.Close()
	}
}

// renewalPatience outlasts the default sys_interval, if that leaves time for the rest of the trial's start.
func renewalPatience(ctx context.Context) time.Duration {
	const defaultInterval, restOfStart = 11 * time.Second, 6 * time.Second
	if deadline, limited := ctx.Deadline(); limited {
		return min(defaultInterval+renewalTime, time.Until(deadline)-restOfStart)
	}
	return defaultInterval + renewalTime
}

func (v *survey) Look(ctx context.Context) (look driver.Look, _ error) {
	const noWay = "MQTT has no way to ask for free space"
	maxQueued, _ := strconv.ParseInt(v.trial.Set[setMaxQueued], 10, 64) // Promise has checked it
	if c := &v.trial.Case; workload.Has(c, workload.PausedSubscribers) {
		look.DoubtSpace("the backlog fills the server's memory or disk", noWay, "", footprint(c))
	} else if maxQueued == 0 && (len(c.Stall) > 0 || c.Load == workload.LoadFlood) { // at its memory_limit, mosquitto disconnects anybody
		look.DoubtSpace("the unlimited queues of the run's subscribers fill the server's memory", noWay, "", footprint(c))
	}
	if v.expectsNewcomers {
		come, err := v.askSibling(ctx)
		look.Add(clients.Newcomers(driver.Room{Name: "the queue of that subscriber", WhenFull: driver.DropsUnread}, come))
		return look, err
	}
	if v.subscribed == nobody {
		return look, nil
	}
	remedy := phrase.Either(v.subscribed == somebody, otherTopic, v.subscribed.Remedy())
	look.DoubtUnless("the load crowds out the messages of another subscriber of "+clients.InDoubts(v.node), v.whyUnseen(), remedy)
	if v.drops != nil {
		dropped, age, err := v.dropped(ctx)
		if err != nil {
			return look, err
		}
		look.Rooms = append(look.Rooms, driver.Room{
			Name: "the queue of a subscriber (" + setMaxQueued + ")", WhenFull: driver.DropsUnread, Unit: driver.InMessages, Hint: otherTopic,
			Overflowed: int64(dropped), CountAge: age, CountsOwn: true, Unseen: "the server counts the drops of all clients together",
		})
	}
	if v.subscribed == somebody && v.offline != nobody && v.isQueued() && maxQueued > 0 {
		var free int64
		if stored, told := v.stored.Get(); told {
			free = max(0, maxQueued-stored)
		}
		look.Rooms = append(look.Rooms, driver.Room{
			Name: "the queue of an offline session (" + setMaxQueued + ", assumed)", WhenFull: driver.DropsUnread, Unit: driver.InMessages,
			Size: maxQueued, Free: free, PerMessage: queuedPerMessage(&v.trial.Case), Lasting: true, Unseen: v.whyUnseen(),
			Hint: otherTopic + ", use --acks none, or state the server's limit with --system-set " + setMaxQueued + "=N",
		})
	}
	return look, nil
}

// footprint allows for a server that keeps a copy of a message for each subscriber, both in its memory and on its disk.
func footprint(c *driver.Case) driver.Footprint {
	const places, ofMessage, ofConnection = 2, 256, 32 << 10
	copies := places * max(1, c.Fanout+workload.RepliesPerMessage(c))
	return driver.Footprint{PerMessage: float64(copies * (c.MessageBytes() + ofMessage)), PerConn: ofConnection}
}

// dropped returns the server's drops from the start of the survey until age ago.
func (v *survey) dropped(ctx context.Context) (n uint64, age time.Duration, err error) {
	n, age = v.drops.Dropped()
	n += v.droppedBefore
	next, err := v.drops.revived(ctx, v.trial, v.node)
	if next != v.drops {
		v.drops, v.droppedBefore = next, n
	}
	return n, age, err
}

// queuedPerMessage returns how many messages a subscriber of all topics gets for each one of the publishers.
func queuedPerMessage(c *driver.Case) float64 {
	messages := float64(1 + workload.RepliesPerMessage(c))
	if c.Rate > 0 { // each client of the churn gets a message
		messages += float64(c.Churn) / c.Rate
	}
	return messages
}

// isQueued reports whether the messages wait for a client that is offline. The middle of a path chooses the QoS at the far end.
func (v *survey) isQueued() bool { return qos(v.trial) > 0 || v.trial.End == driver.FarEnd }

// whyUnseen says what is known of other subscribers, and what is not.
func (v *survey) whyUnseen() string {
	const subscribes = "somebody else subscribes, and "
	offline, counted := v.offline.Get()
	switch exists := v.subscribed == somebody; {
	case counted && offline > 0 && v.isQueued():
		return fmt.Sprintf("%sthe server does not tell the topics of its %s", phrase.Either(exists, subscribes, ""), phrase.Count(offline, "offline session"))
	case !exists:
		return v.subscribed.WhyUnknown()
	case !counted && v.isQueued():
		return subscribes + v.offline.WhyUnknown()
	}
	return subscribes + "the server does not tell whether they keep up"
}

func (v *survey) Close() {
	if v.asking != nil {
		v.asking.Close()
	}
	if v.drops != nil {
		v.drops.Close()
	}
}
