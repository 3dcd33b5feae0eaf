package clients

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
)

// SurveyEach is the survey of a server whose nodes know only of themselves. It calls begin with s and each of its Spare nodes.
func SurveyEach(t *driver.Trial, s *driver.Server, begin func(node *driver.Server) driver.Survey) driver.Survey {
	if len(s.Spare) == 0 {
		return begin(s)
	}
	each := &eachNode{faultPlanned: workload.Has(&t.Case, workload.PlannedOutage)}
	for _, node := range append([]*driver.Server{s}, s.Spare...) {
		each.nodes = append(each.nodes, &surveyedNode{Survey: begin(node), addr: node.Addr})
	}
	return each
}

type eachNode struct {
	nodes        []*surveyedNode
	faultPlanned bool // a node that falls silent is then taken to be down
}

type surveyedNode struct {
	driver.Survey
	addr     string
	answered bool // ever
	seen     driver.Look
	err      error
}

func (e *eachNode) Look(ctx context.Context) (all driver.Look, _ error) {
	e.ask(ctx)
	if !slices.ContainsFunc(e.nodes, func(n *surveyedNode) bool { return n.err == nil }) {
		return all, e.nodes[0].err
	}
	for i, n := range e.nodes {
		switch {
		case n.err == nil:
			n.answered = true
			all.Add(n.seen.WithoutRooms())
			for _, room := range n.seen.Rooms {
				if i > 0 { // the other end of a path may know the first node alone, and must find the same names
					room.Name += " at " + n.addr
				}
				all.Rooms = append(all.Rooms, room)
			}
		case !n.answered:
			all.DoubtUnless("the load harms others at "+n.addr, "that node does not answer", "name only nodes that are up")
		case !e.faultPlanned:
			return driver.Look{}, fmt.Errorf("%s: %w", n.addr, n.err)
		}
	}
	return all, nil
}

// ask lets all nodes look at once. During a fault it waits only briefly for the others once one has answered, which may fill up.
func (e *eachNode) ask(ctx context.Context) {
	const grace = time.Second
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var asking sync.WaitGroup
	for _, n := range e.nodes {
		asking.Go(func() {
			if n.seen, n.err = n.Look(ctx); n.err == nil && n.answered && e.faultPlanned {
				time.AfterFunc(grace, cancel)
			}
		})
	}
	asking.Wait()
}

func (e *eachNode) Close() {
	for _, n := range e.nodes {
		n.Close()
	}
}

// CountSubscribers returns how many subscribers of others a subject of the trial has, for the first one that has any. probe
// sends the Marker to a subject, and returns how many have got it. separator is that of the trial's Spread.
func CountSubscribers(t *driver.Trial, s *driver.Server, separator byte, probe func(subject string) driver.Told[int64]) driver.Told[int64] {
	subjects, all := FirstSubjects(t, s, separator)
	for _, subject := range subjects {
		count := probe(subject)
		if n, known := count.Get(); n > 0 && s.BesideTrials {
			return driver.Unknown[int64]("the trials that run beside this one subscribe too").Unless(WayOut(t))
		} else if n > 0 || !known {
			return count
		}
	}
	if !all && s.StreamsNamed { // only a wildcard matches a name of the bench, and then also the first
		return driver.Unknown[int64]("the run has too many topics to ask about each").Unless(WayOut(t))
	}
	return driver.Known[int64](0)
}

// FirstSubjects returns as many subjects of the trial as a survey can ask about one by one, and whether those are all.
func FirstSubjects(t *driver.Trial, s *driver.Server, separator byte) (subjects []string, all bool) {
	const most = 16 // each takes a round trip
	perStream := max(1, t.Case.Subjects)
	for i := range min(len(s.Streams)*perStream, most) {
		subject := s.Streams[i/perStream]
		if t.Case.Subjects > 0 {
			subject += string(separator) + strconv.Itoa(i%perStream)
		}
		subjects = append(subjects, subject)
	}
	return subjects, len(subjects) == len(s.Streams)*perStream
}

// Sibling returns a subject that the trial does not use, and that every wildcard matches which stands for the last word of the first
// stream's name. A message to it shows the subscribers of such wildcards even while the trial's own are there.
func Sibling(t *driver.Trial, s *driver.Server, separator byte) string {
	subjects, _ := FirstSubjects(t, &driver.Server{Streams: []string{s.Streams[0] + "-probe"}}, separator)
	return subjects[0]
}

// Newcomers returns the look at a server that tells whether somebody else has subscribed during the run, but not whether they keep
// up. buffer is that of such a subscriber.
func Newcomers(buffer driver.Room, come bool) (look driver.Look) {
	if buffer.Vacant = true; come {
		buffer.Overflowed = 1
		look.Doubt("the load harms somebody who has subscribed during the run", "the server does not tell whether they keep up")
	}
	look.Rooms = []driver.Room{buffer}
	return look
}

// DoubtExpiry adds a doubt if messages expire so soon that a run can keep their readers busy for that long. place is as "queue orders",
// and limit names maxAge, which is 0 for none.
func DoubtExpiry(look *driver.Look, t *driver.Trial, place, limit string, maxAge time.Duration) {
	if 0 < maxAge && maxAge < time.Hour {
		look.DoubtUnless("messages of others expire in "+place+" while their readers are busy with the load", fmt.Sprint("its ", limit, " is ", maxAge), WayOut(t))
	}
}

// WayOut returns the Hint of a stream that holds messages of others. twin has the settings that give a stream of the bench the same
// limits, as "max_msgs=500", if there are any.
func WayOut(t *driver.Trial, twin ...string) string {
	switch {
	case t.End != driver.BothEnds:
		return "give the path streams of its own"
	case len(twin) == 0:
		return "leave out --stream"
	}
	return "leave out --stream, and measure its twin with --system-set " + strings.Join(twin, " --system-set ")
}
