package mqtt

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"felix/latencydemo/driver"
)

// Sources implements driver.SelfReporter. Of what it uses, mosquitto tells only its heap. A server that the benchmark has started
// is not asked, since the kernel tells more about it.
func (system) Sources(t *driver.Trial, nodes []*driver.Server, _ []*url.URL) (all []driver.Source) {
	if !t.UsersServer || !isMosquitto(t) {
		return nil
	}
	for _, node := range nodes {
		all = append(all, &source{trial: t, node: node})
	}
	return all
}

// source implements driver.Source for one node. It never connects a second time, so all its figures are those of one process.
type source struct {
	trial *driver.Trial
	node  *driver.Server
	watch *dropWatch // nil until it has connected

	known    statistics // the latest of the process that has last answered
	knownBy  *dropWatch
	restarts int
}

func (*source) Name() string    { return "$SYS" }
func (*source) Admin() *url.URL { return nil }

func (s *source) Ask(ctx context.Context) (_ driver.SelfReport, err error) {
	if s.watch == nil {
		if s.watch, err = dialDropWatch(ctx, s.trial, s.node, sysHeap); err != nil {
			return driver.SelfReport{}, err
		}
	}
	if s.watch, err = s.watch.revived(ctx, s.trial, s.node, sysHeap); err != nil {
		return driver.SelfReport{}, err
	}
	if !s.identify() {
		return driver.SelfReport{}, errors.New("its statistics were not renewed after an outage")
	}
	report := s.watch.usage()
	report.Process = fmt.Sprint(s.node.Addr, " ", s.restarts)
	return report, nil
}

// identify counts a restart between two connections. It reports false until the uptime can tell, which a retained one cannot.
func (s *source) identify() bool {
	s.watch.mu.Lock()
	defer s.watch.mu.Unlock()
	now := s.watch.complete()
	if s.knownBy != nil && s.knownBy != s.watch {
		if !now.fresh {
			return false
		}
		if now.restartedSince(s.known) {
			s.restarts++
		}
	}
	s.known, s.knownBy = now, s.watch
	return true
}

// restartedSince reports whether s, which is fresh, is of a process that has started after the statistics before.
func (s statistics) restartedSince(before statistics) bool {
	const rounding = 2 * time.Second
	passed := s.at.Sub(before.at)
	return s.uptime < min(passed+rounding, before.uptime+passed-rounding)
}

func (s *source) Close() {
	if s.watch != nil {
		s.watch.Close()
	}
}

// usage returns the latest renewal that is complete. It leaves out a heap that was retained, which may be of any age.
func (w *dropWatch) usage() driver.SelfReport {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.complete()
	report := driver.SelfReport{Age: max(time.Nanosecond, time.Since(s.at)), HeapOnly: true}
	if s.fresh {
		report.Resident = s.heap
	}
	return report
}
