package redis

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
	"felix/latencydemo/systems/redis/resp"
)

// Inspect implements driver.Inspector. It asks for the version and the limit of a subscriber's output buffer, which a
// server may refuse to tell. On the user's server it also checks that the user may publish and subscribe.
func (pubSub) Inspect(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Facts, error) {
	facts := driver.Facts{Client: socket.OwnClient}
	c, err := dial(ctx, s)
	if err != nil {
		return facts, err
	}
	defer c.Close()
	facts.Server, facts.Clustered = serverVersion(ctx, c)
	facts.CutsOff = tlsDefect(facts.Server, s.TLS != nil)
	facts.Set = map[string]string{}
	if strings.HasPrefix(facts.Server, "valkey ") {
		addUncounted(ctx, c, facts.Set)
	}
	if t.UsersServer || t.Case.Setup != "" {
		addOutputBuffer(ctx, c, t, facts.Set)
	}
	if !t.UsersServer {
		return facts, nil
	}
	facts.FreeBytes = askFreeBytes(ctx, c, t, s)
	facts.IdleLimit = askIdleLimit(ctx, c, t)
	addClientMemory(ctx, c, t, facts.Set)
	if s.StreamsNamed && isStream(ctx, s, s.Streams[0]) {
		facts.Warnings = append(facts.Warnings, fmt.Sprintf(
			"your Stream %s is not measured: the run publishes to a channel of that name; give --system %s", s.Streams[0], streamsSystem))
	}
	if !t.Subscribes() {
		return facts, nil
	}
	return facts, checkSubscription(ctx, t, s, c, s.Streams)
}

// Prepare implements driver.Preparer. On a server in use it takes channels of the trial's own, if the user has named none and may
// subscribe to them.
func (pubSub) Prepare(ctx context.Context, t *driver.Trial, s *driver.Server) ([]string, func(context.Context) error, error) {
	if !t.InUse || s.StreamsNamed {
		return s.Streams, nil, nil
	}
	c, err := dial(ctx, s)
	if err != nil {
		return nil, nil, err
	}
	defer c.Close()
	own := clients.OwnNames(s)
	if err := checkSubscription(ctx, t, s, c, own); err != nil {
		return s.Streams, nil, unlessRefusal(err)
	}
	return own, nil, nil
}

// checkSubscription subscribes c to the streams, so it can only be closed.
func checkSubscription(ctx context.Context, t *driver.Trial, s *driver.Server, c *resp.Client, streams []string) error {
	if spread := spreadOf(t); spread.Wide() {
		return checkPatterns(ctx, s, c, spread, streams)
	}
	return checkChannels(ctx, s, c, streams)
}

// addOutputBuffer adds the limit of a subscriber's output buffer.
func addOutputBuffer(ctx context.Context, c *resp.Client, t *driver.Trial, set map[string]string) {
	if limit, told := limitIn(configValue(ctx, c, limitKey), "pubsub"); told { // hosted servers often refuse CONFIG
		value := limit.String()
		if given, err := parseLimit(t.Set[setOutputBuffer]); err == nil && given == limit {
			value = t.Set[setOutputBuffer] // another spelling is no contradiction
		}
		set[setOutputBuffer] = value
	}
}

// isStream reports whether the server tells that a key is a Stream.
func isStream(ctx context.Context, s *driver.Server, key string) bool {
	var kind string
	err := inDatabase(ctx, s, func(c *resp.Client) error {
		kind = c.Do(ctx, "TYPE", key).Text
		return nil
	})
	return err == nil && kind == typeStream
}

// serverVersion returns the name and version of the server, or "" if it does not tell, and whether it is a node of a cluster.
// No ACL can forbid HELLO, but servers before Redis 6 know only INFO.
func serverVersion(ctx context.Context, c *resp.Client) (version string, clustered bool) {
	hello := c.Do(ctx, "HELLO", "2")
	if name, version := hello.Field("server").Text, hello.Field("version").Text; name != "" && version != "" {
		return name + " " + version, hello.Field("mode").Text == "cluster"
	}
	info, _ := askInfo(ctx, c, "server") // which is empty after an error
	if version = info["redis_version"]; version != "" {
		version = "redis " + version
	}
	return version, info["redis_mode"] == "cluster"
}

var haveTLSDefect = regexp.MustCompile(`^(redis (7\.\d+|8\.[0-8])\.\d+|valkey 8\.0\.[0-2])$`)

// tlsDefect returns the defect of a server that repeats a write to a full socket with fewer bytes than before, which OpenSSL refuses.
// Redis 7.0.15 and 8.8.0 have it, and 6.2.6 does not. Valkey 8.0.3 mends it: https://github.com/valkey-io/valkey/pull/1737.
func tlsDefect(server string, encrypted bool) driver.Defect {
	if !encrypted || !haveTLSDefect.MatchString(server) {
		return driver.Defect{}
	}
	return driver.Defect{
		Text: server + " has a defect that does this with TLS when a socket is full",
		Hint: `measure without TLS, or Valkey 8.0.3 or later; with loglevel verbose, the server logs the defect as "bad length"`,
	}
}

// limitIn reads the value of client-output-buffer-limit, which has a class and three numbers for each kind of client.
func limitIn(value string, namesOfClass ...string) (limit bufferLimit, told bool) {
	const fieldsOfClass = 4
	for class := range slices.Chunk(strings.Fields(value), fieldsOfClass) {
		if len(class) == fieldsOfClass && slices.Contains(namesOfClass, class[0]) {
			limit, err := parseLimit(strings.Join(class[1:], " "))
			return limit, err == nil
		}
	}
	return bufferLimit{}, false
}

// checkChannels subscribes c to the channels, so it can only be closed. Publishers learn of a missing permission from the
// reply to their first message.
func checkChannels(ctx context.Context, s *driver.Server, c *resp.Client, channels []string) error {
	const hint = "allow the user +subscribe, +publish and the channel, or name another channel with --stream"
	return trySubscription(ctx, s, c, "SUBSCRIBE", channels, hint)
}

// checkPatterns is checkChannels for streams that are spread.
func checkPatterns(ctx context.Context, s *driver.Server, c *resp.Client, spread driver.Spread, streams []string) error {
	patterns := phrase.Each(streams, func(stream string) string { return patternOf(spread, stream) })
	const hint = "allow the user +psubscribe, +publish and exactly this pattern, or choose another with --stream"
	return trySubscription(ctx, s, c, "PSUBSCRIBE", patterns, hint)
}

// trySubscription waits until the server confirms the first of the names. hint is for a refusal.
func trySubscription(ctx context.Context, s *driver.Server, c *resp.Client, verb string, names []string, hint string) error {
	err := s.AtLeast(clients.ServerTimeout).Within(ctx, func(ctx context.Context) error {
		return c.Do(ctx, append([]string{verb}, names...)...).Err
	})
	if isNoPerm(err) {
		return &driver.HintError{Err: fmt.Errorf("the server refused the subscription to %s: %w", names[0], err), Hint: hint}
	}
	return err
}
