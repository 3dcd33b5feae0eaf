package redis

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/redis/resp"
)

// Sources implements driver.SelfReporter.
func (pubSub) Sources(t *driver.Trial, nodes []*driver.Server, _ []*url.URL) []driver.Source {
	return sources(t, nodes, channelCommands)
}

// Sources implements driver.SelfReporter.
func (streams) Sources(t *driver.Trial, nodes []*driver.Server, _ []*url.URL) []driver.Source {
	return sources(t, nodes, streamCommands)
}

func sources(t *driver.Trial, nodes []*driver.Server, ofLoad []string) (all []driver.Source) {
	if t.End != driver.BothEnds { // the other end of the path may be on the same server
		ofLoad = slices.Concat(channelCommands, streamCommands)
	}
	for _, node := range nodes {
		all = append(all, &source{questioner: questioner{server: node, dial: dial}, own: slices.Concat(questionCommands, ofLoad)})
	}
	return all
}

// source implements driver.Source for one node. Unless something has happened, an answer takes one round trip.
type source struct {
	questioner
	own []string // the commands that the benchmark sends

	process  string
	previous info // of that process; nil before its first answer
	others   othersWork
	slowLog  slowLog
	monitors monitorWatch
}

func (*source) Name() string    { return "INFO" }
func (*source) Admin() *url.URL { return nil }

func (s *source) Ask(ctx context.Context) (report driver.SelfReport, err error) {
	err = s.asking(ctx, func(c *resp.Client) (err error) {
		report, err = s.askOver(ctx, c)
		return err
	})
	if errors.Is(err, driver.ErrLogin) {
		return report, fmt.Errorf("%w: %w", driver.ErrUnknown, driver.ErrLogin)
	}
	if isForbidden(err) {
		return report, fmt.Errorf("%w: %s", driver.ErrUnknown, unanswered[any]("INFO", err).WhyUnknown())
	}
	return report, err
}

func (s *source) Ping(ctx context.Context) (took time.Duration, err error) {
	err = s.asking(ctx, func(c *resp.Client) error {
		began := time.Now()
		err := c.Do(ctx, "PING").Err
		took = time.Since(began)
		return unlessRefusal(err)
	})
	return took, err
}

func (s *source) askOver(ctx context.Context, c *resp.Client) (driver.SelfReport, error) {
	// Before Redis 7, INFO takes only one section, and "all" would make later versions compute percentiles.
	sections := [][]string{{"INFO"}, {"INFO", "commandstats"}, {"INFO", "debug"}}
	ofLog := s.slowLog.askNewest() // first, so that the statistics know each of its commands
	replies := c.Pipeline(ctx, append(ofLog, sections...)...)
	newest, told := replies[:len(ofLog)], replies[len(ofLog):]
	if err := told[0].Err; err != nil {
		return driver.SelfReport{}, err
	}
	text := told[0].Text + "\n" + told[1].Text + "\n" + told[2].Text
	now := parseInfo(text)
	report, totals := now.usage(), now.commands()
	if report.Process != s.process {
		*s = source{questioner: s.questioner, own: s.own, process: report.Process}
	}
	var err error
	if report.Monitors, err = s.monitors.count(ctx, c, now, totals); err != nil {
		return driver.SelfReport{}, err
	}
	slow, err := s.slowLog.added(ctx, c, newest)
	if err != nil {
		return driver.SelfReport{}, err
	}
	report.Holdups = append(now.holdupsSince(s.previous), holdupsOf(slow, totals, s.own)...)
	report.Others, report.Bytes = s.others.add(totals, s.own), len(text)
	for _, entry := range slow {
		report.Bytes += entry.bytes
	}
	s.previous = now
	return report, nil
}

// isForbidden reports whether err is a refusal that will last, unlike that of a server which runs a script or loads its data.
func isForbidden(err error) bool {
	return isNoPerm(err) || hasCode(err, "ERR") && !errors.Is(orBusy(err), driver.ErrBusy)
}
