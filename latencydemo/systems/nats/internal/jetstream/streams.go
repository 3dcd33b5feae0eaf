package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/disk"
	"felix/latencydemo/systems/nats/internal/natsserver"
	"felix/latencydemo/systems/nats/internal/survey"
)

// Names of the facts that Promise needs beside the settings. If the streams of a trial differ, a fact lists each value,
// with commas between them.
const (
	factFileSystem  = "file_system"
	factPersistMode = "persist_mode"
	factDiscard     = "discard"
	factRetention   = "retention"
	factMaxAge      = "max_age"

	noLimit = "none" // the value of a limit that is not set
)

// streamHints has advice for refusals of a new stream, by the codes in errors.json of nats-server.
var streamHints = map[jetstream.ErrorCode]string{
	10005: "lower --system-set replicas or max_bytes: too few servers of the cluster have room",
	10027: "lower --streams, name existing streams with --stream, or raise the account's max_streams",
	10028: "lower --system-set max_bytes, or raise the server's max_memory_store",
	10047: "lower --system-set max_bytes, or raise the server's max_file_store",
	10074: "leave --system-set replicas out, or name a server of a cluster",
	10113: "give the stream a size, as --system-set max_bytes=1GiB",
	10120: "give --system-set replicas a number for which the account has a tier",
	10122: "lower --system-set max_bytes to what the account allows a stream",
}

// streamError adds a hint to the error of a request about a stream.
func streamError(ctx context.Context, verb, name string, err error) error {
	hint := "the user needs JetStream and the right to publish to $JS.API.>; --stream names an existing stream"
	if errors.Is(err, nats.ErrNoResponders) || errors.Is(err, jetstream.ErrJetStreamNotEnabled) {
		hint = "start nats-server with --jetstream, or use --system nats"
	}
	if refusal, ok := errors.AsType[*jetstream.APIError](err); ok {
		hint = cmp.Or(streamHints[refusal.ErrorCode], hint)
	}
	if isPeerOffline(err) {
		hint = "start the missing nodes of the cluster, or lower --system-set replicas"
	}
	return &driver.HintError{Err: fmt.Errorf("%s stream %s: %w", verb, name, natsserver.CauseOf(ctx, err)), Hint: hint}
}

// newStreamConfig returns the configuration of a stream that the trial creates, without name and subject.
func newStreamConfig(t *driver.Trial) (c jetstream.StreamConfig, err error) {
	if t.Set[setStorage] == "memory" {
		c.Storage = jetstream.MemoryStorage
	}
	c.Replicas, _ = strconv.Atoi(t.Set[setReplicas]) // one of the setting's values
	if c.Replicas > 1 && !t.UsersServer {
		return c, fmt.Errorf("replicas=%d needs a cluster: name one with --broker", c.Replicas)
	}
	c.MaxConsumers = consumerLimit(t, runsize.DemandOf(&t.Case).ReadersPerStream)
	if size := cmp.Or(t.Set[natsserver.SetMaxBytes], noLimit); size != noLimit {
		if c.MaxBytes, err = quantity.ParseSize(size); err != nil {
			return c, fmt.Errorf("%s=%s: %w", natsserver.SetMaxBytes, size, err)
		}
		if largest := t.Case.LargestMessage(); c.MaxBytes <= int64(largest) {
			return c, fmt.Errorf("%s=%s: want %s, or more than a message of %d bytes", natsserver.SetMaxBytes, size, noLimit, largest)
		}
	}
	if c.MaxMsgs, err = messageLimit(t, natsserver.SetMaxMsgs); err != nil {
		return c, err
	}
	c.MaxMsgsPerSubject, err = messageLimit(t, natsserver.SetMaxPerSubject)
	return c, err
}

// consumerLimit returns the limit that a new stream needs for n consumers, or 0 to leave it to the server. The server's own key
// for that would keep a version before 2.15, which has no such limit, from starting.
func consumerLimit(t *driver.Trial, n int) int {
	const defaultMaxConsumers = 1000
	if t.UsersServer || n <= defaultMaxConsumers {
		return 0
	}
	return n
}

// messageLimit parses a setting that limits a number of messages. It returns 0 for no limit.
func messageLimit(t *driver.Trial, name string) (int64, error) {
	value := cmp.Or(t.Set[name], noLimit)
	if value == noLimit {
		return 0, nil
	}
	n, err := quantity.ParseCount(value)
	if err != nil || n < 1 {
		return 0, fmt.Errorf("%s=%s: want %s, or a number of messages from 1", name, value, noLimit)
	}
	return n, nil
}

// checkBacklogFits returns an error if a stream is too small for its share of the backlog.
func checkBacklogFits(t *driver.Trial) error {
	c := &t.Case
	if !workload.Has(c, workload.PausedSubscribers) {
		return nil
	}
	share := int64(c.Backlog) / int64(c.AllStreams())
	for limit := range strings.SplitSeq(t.Set[natsserver.SetMaxBytes], ",") {
		if size, err := quantity.ParseSize(limit); err == nil && size <= share {
			return fmt.Errorf("%s=%s: a stream cannot hold its %d bytes of --backlog %s", natsserver.SetMaxBytes, limit, share, c.Backlog)
		}
	}
	messages := share / int64(c.MessageBytes())
	fits := func(name string, needed int64) error {
		if limit, _ := messageLimit(t, name); limit > 0 && limit <= needed { // streams that differ are not checked
			return fmt.Errorf("%s=%d: a stream cannot hold its %d messages of --backlog %s", name, limit, messages, c.Backlog)
		}
		return nil
	}
	return cmp.Or(fits(natsserver.SetMaxMsgs, messages), fits(natsserver.SetMaxPerSubject, messages/int64(max(1, c.Subjects))))
}

// Prepare creates streams with names of the trial's own. If the user has named streams or subjects, it creates only the
// streams that are missing. It returns the subject for each stream, and a function that deletes the created streams
// and the trial's consumers on the others.
func (Driver) Prepare(
	ctx context.Context, t *driver.Trial, s *driver.Server,
) (subjects []string, remove func(context.Context) error, err error) {
	config, err := newStreamConfig(t)
	if err != nil {
		return nil, nil, err
	}
	if err := natsserver.CheckSubjects(s.Streams); err != nil {
		return nil, nil, err
	}
	if err := chooseReplyPrefix(ctx, t, s); err != nil {
		return nil, nil, err
	}
	lasting, cancel := clients.UntilAnswered(ctx)
	defer cancel()
	interruption := ctx.Err
	elected := func() error { return awaitLeader(ctx, t, s) }
	undelivered := sync.OnceValue(func() error {
		hidden, err := survey.CheckDeliveries(ctx, t, s)
		return cmp.Or(err, s.Admit(hidden))
	})
	err = natsserver.AskJetStream(lasting, t, s, func(ctx context.Context, js jetstream.JetStream) error {
		if js.Conn().ConnectedClusterName() != "" {
			if err := elected(); err != nil {
				return err
			}
		}
		for i, name := range natsserver.OwnNames(len(s.Streams)) {
			if err := interruption(); err != nil {
				return err
			}
			subject := name
			if s.StreamsNamed {
				subject = s.Streams[i]
				stream, stored, err := storedSubject(ctx, js, t, subject)
				if err != nil {
					return err
				}
				if stored != "" {
					subjects = append(subjects, stored)
					s.Own().Add(consumersOn(s, stream))
					continue
				}
				if err := undelivered(); err != nil {
					return err
				}
				if isStreamName(subject) {
					name = subject
				}
			}
			config.Name, config.Subjects = name, []string{natsserver.FilterOf(t, subject)}
			config.Description = survey.StreamMark(s)
			created := s.NewObject(t, kindStream, name)
			if created.Named {
				created.Identity = config.Description
			}
			s.Own().Add(created)
			err := createStream(ctx, js, config)
			// Only an answer proves that there is no stream: after an interrupt, the server may still create it.
			_, answered := errors.AsType[*jetstream.APIError](err)
			refused := answered || errors.Is(err, nats.ErrNoResponders) || errors.Is(natsserver.CauseOf(ctx, err), nats.ErrPermissionViolation)
			if refused {
				s.Own().Drop(created)
			}
			if err != nil {
				return streamError(ctx, "create", name, err)
			}
			subjects = append(subjects, subject)
		}
		if workload.Has(&t.Case, workload.PassingClients) {
			prepared := *s
			prepared.Streams = subjects
			s.Own().Add(churnObject(ctx, js, &prepared))
		}
		return nil
	})
	return subjects, func(ctx context.Context) error { return removeOwn(ctx, t, s) }, err
}

// isStreamName reports whether a subject without wildcards can also be the name of a stream.
func isStreamName(subject string) bool { return !strings.ContainsAny(subject, `./\*>`) }

// storedSubject returns an existing stream, and the subject with which the trial publishes into it. The stream has the given
// name, or else stores the given subject. It returns "" if there is no such stream.
func storedSubject(ctx context.Context, js jetstream.JetStream, t *driver.Trial, given string) (name, subject string, err error) {
	var stream jetstream.Stream
	name, err = given, jetstream.ErrStreamNotFound
	if isStreamName(given) {
		stream, err = js.Stream(ctx, name)
	}
	isSubject := errors.Is(err, jetstream.ErrStreamNotFound)
	if isSubject {
		if name, err = js.StreamNameBySubject(ctx, natsserver.FilterOf(t, given)); err == nil {
			stream, err = js.Stream(ctx, name)
		}
	}
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return "", "", nil
	}
	if err != nil {
		return "", "", streamError(ctx, "look up", given, err)
	}
	config := &stream.CachedInfo().Config
	subscribes := t.End != driver.NearEnd && !workload.Has(&t.Case, workload.NoDeliveries)
	if subscribes && t.InUse && hasOrphans(stream.CachedInfo()) {
		return "", "", &driver.HintError{
			Err:  fmt.Errorf("stream %s: its retention is by interest, so its messages would go with the consumers of the bench", name),
			Hint: "first create a consumer for those messages, or name another stream",
		}
	}
	if t.End == driver.FarEnd {
		if config.Retention == jetstream.WorkQueuePolicy {
			return "", "", &driver.HintError{
				Err: fmt.Errorf("stream %s: %w", name, errWorkQueue), Hint: "give --sub-stream a stream that several consumers can read",
			}
		}
		return name, phrase.Either(isSubject, given, name+natsserver.AllSubjects), nil
	}
	subject, err = subjectOf(t, config)
	if err != nil {
		return "", "", &driver.HintError{Err: fmt.Errorf("stream %s: %w", name, err), Hint: "leave --stream out"}
	}
	stores := func(subject string) bool {
		return !natsserver.SpreadOf(t).Wide() || natsserver.Covers(config.Subjects, natsserver.FilterOf(t, subject))
	}
	if isSubject || !stores(subject) && stores(given) {
		subject = given
	}
	if !stores(subject) {
		return "", "", &driver.HintError{
			Err:  fmt.Errorf("--subjects %d: stream %s does not store all of %s", t.Case.Subjects, name, natsserver.FilterOf(t, subject)),
			Hint: "give --stream what precedes the last wildcard of one of its subjects, or leave --stream out",
		}
	}
	return name, subject, nil
}

// hasOrphans reports whether a stream has messages that the server will purge as soon as a consumer has come and gone.
func hasOrphans(info *jetstream.StreamInfo) bool {
	return info.Config.Retention == jetstream.InterestPolicy && info.State.Msgs > 0 && info.State.Consumers == 0
}

var errWorkQueue = errors.New("it is a work queue, whose messages are for the user's own consumers")

// subjectOf returns the subject with which the trial publishes into an existing stream: the stream's first subject, with
// "latencydemo" for each wildcard. It returns an error if the trial cannot use the stream.
func subjectOf(t *driver.Trial, c *jetstream.StreamConfig) (string, error) {
	switch largest := t.Case.LargestMessage(); {
	case len(c.Subjects) == 0 || c.Sealed:
		return "", errors.New("it takes no messages from publishers")
	case c.NoAck:
		return "", errors.New("it sends no acks")
	case c.Retention == jetstream.WorkQueuePolicy && t.End != driver.NearEnd:
		return "", errWorkQueue
	case c.SubjectTransform != nil && t.End != driver.NearEnd:
		return "", errors.New("it changes the subjects of messages")
	case c.MaxMsgSize > 0 && largest > int(c.MaxMsgSize):
		return "", fmt.Errorf("messages of %d bytes: its max_msg_size is %d", largest, c.MaxMsgSize)
	}
	tokens := strings.Split(c.Subjects[0], ".")
	for i, token := range tokens {
		if token == "*" || token == ">" {
			tokens[i] = natsserver.OwnToken
		}
	}
	return strings.Join(tokens, "."), nil
}

// streamStoring returns the stream that stores a subject from Prepare.
func streamStoring(ctx context.Context, js jetstream.JetStream, t *driver.Trial, subject string) (jetstream.Stream, error) {
	if name, whole := natsserver.WholeStream(subject); whole || strings.HasPrefix(name, natsserver.OwnPrefix) && isStreamName(name) {
		return js.Stream(ctx, name)
	}
	name, err := js.StreamNameBySubject(ctx, natsserver.FilterOf(t, subject))
	if err != nil {
		return nil, err
	}
	return js.Stream(ctx, name)
}

// Inspect reads the storage, the replicas and the limits of the trial's streams, and finds out where their files are.
func (Driver) Inspect(ctx context.Context, t *driver.Trial, s *driver.Server) (facts driver.Facts, err error) {
	err = natsserver.AskJetStream(ctx, t, s, func(ctx context.Context, js jetstream.JetStream) error {
		var page *natsserver.Varz
		if facts, page, err = natsserver.Facts(ctx, t, s, js.Conn()); err != nil {
			return err
		}
		var name string
		infos := make([]*jetstream.StreamInfo, len(s.Streams))
		err = clients.ForEach(ctx, len(infos), clients.ChecksAtOnce, func(ctx context.Context, i int) error {
			stream, err := streamStoring(ctx, js, t, s.Streams[i])
			if err != nil {
				return streamError(ctx, "look up", s.Streams[i], err)
			}
			infos[i] = stream.CachedInfo()
			return nil
		})
		if err != nil {
			return err
		}
		facts.Place = placeOf(infos[0], s.Streams[0])
		for _, info := range infos {
			name = info.Config.Name
			addStreamFacts(facts.Set, &info.Config)
			facts.Ends = append(facts.Ends, []int64{int64(info.State.LastSeq + 1)})
			if info.Config.Retention == jetstream.WorkQueuePolicy || hasOrphans(info) {
				facts.NoListening = "a consumer would take messages out of stream " + name
			}
			facts.KeptPerSubject = max(facts.KeptPerSubject, info.Config.MaxMsgsPerSubject)
		}
		if err := addConsumerLimits(ctx, t, s, infos, &facts); err != nil {
			return err
		}
		for _, limit := range []string{natsserver.SetMaxMsgs, natsserver.SetMaxPerSubject} {
			if n, _ := messageLimit(t, limit); facts.Set[limit] == strconv.FormatInt(n, 10) {
				facts.Set[limit] = t.Set[limit] // as below
			}
		}
		given := t.Set[natsserver.SetMaxBytes]
		if size, err := quantity.ParseSize(given); err == nil && facts.Set[natsserver.SetMaxBytes] == strconv.FormatInt(size, 10) {
			facts.Set[natsserver.SetMaxBytes] = given // another spelling is no contradiction
		}
		if facts.Set[setStorage] == "memory" {
			return nil
		}
		facts.Set[factFileSystem] = ""
		if lacksSyncInterval(js.Conn().ConnectedServerVersion()) {
			facts.Set[setSyncInterval] = ""
		}
		if js.Conn().ConnectedClusterName() == "" { // in a cluster, other servers may hold the files
			addFileFacts(&facts, t, s, page, name)
		}
		return nil
	})
	return facts, err
}

// placeOf returns the place of a subject from Prepare. The time of its creation tells a stream from its namesakes.
func placeOf(info *jetstream.StreamInfo, subject string) driver.Place {
	_, whole := natsserver.WholeStream(subject)
	return driver.Place{Store: fmt.Sprint(info.Config.Name, " ", info.Created.UnixNano()), Part: phrase.Either(whole, "", subject)}
}

// lacksSyncInterval reports whether a version of nats-server is older than that setting, whose default then says nothing.
func lacksSyncInterval(version string) bool {
	var major, minor int
	_, err := fmt.Sscanf(version, "%d.%d", &major, &minor)
	return err == nil && major == 2 && minor < 10
}

// addStreamFacts adds the configuration of one stream to set.
func addStreamFacts(set map[string]string, c *jetstream.StreamConfig) {
	limit := func(n int64) string {
		if n <= 0 {
			return noLimit
		}
		return strconv.FormatInt(n, 10)
	}
	maxAge := noLimit
	if c.MaxAge > 0 {
		maxAge = c.MaxAge.String()
	}
	discard := phrase.Either(c.Discard == jetstream.DiscardNew, "new", "old")
	persistMode := phrase.Either(c.PersistMode == jetstream.AsyncPersistMode, "async", "default")
	replicas := ""
	if c.Replicas > 0 { // or else the server has not told
		replicas = strconv.Itoa(c.Replicas)
	}
	for name, value := range map[string]string{
		setStorage:                  strings.ToLower(c.Storage.String()),
		setReplicas:                 replicas,
		factRetention:               strings.ToLower(c.Retention.String()),
		factPersistMode:             persistMode,
		factDiscard:                 discard,
		factMaxAge:                  maxAge,
		natsserver.SetMaxBytes:      limit(c.MaxBytes),
		natsserver.SetMaxMsgs:       limit(c.MaxMsgs),
		natsserver.SetMaxPerSubject: limit(c.MaxMsgsPerSubject),
	} {
		if set[name] == "" {
			set[name] = value
		} else if value != "" && !slices.Contains(strings.Split(set[name], ","), value) {
			set[name] += "," + value
		}
	}
}

// addFileFacts adds how often the server syncs its files, and on which file system they are, as far as that can be found
// out. page may be nil. stream is the name of one of the trial's streams.
func addFileFacts(facts *driver.Facts, t *driver.Trial, s *driver.Server, page *natsserver.Varz, stream string) {
	storeDir := ""
	syncInterval := t.Set[setSyncInterval]
	if page != nil && page.JetStream.Config != nil {
		config := page.JetStream.Config
		storeDir = config.StoreDir
		syncInterval = natsserver.TimeFact(syncInterval, config.SyncInterval)
		if config.SyncAlways {
			syncInterval = "always"
		}
		facts.Set[setSyncInterval] = syncInterval
	}
	var fileSystem string
	switch {
	case s.Dir != "":
		fileSystem = disk.FileSystemOf(s.Dir)
	case s.Pid != 0 && filepath.IsAbs(storeDir):
		fileSystem = disk.FileSystemOf(disk.PathInProcess(s.Pid, storeDir))
	case s.Pid != 0:
		fileSystem = disk.FileSystemOfOpenFile(s.Pid, "/streams/"+stream+"/")
	}
	facts.Set[factFileSystem] = fileSystem
	if syncInterval == "always" && disk.InMemory(fileSystem) {
		warning := fmt.Sprintf("sync_interval=always reaches no disk: the server's files are on %s", fileSystem)
		if s.Dir != "" {
			warning += "; set TMPDIR to a directory on a disk"
		}
		facts.Warnings = append(facts.Warnings, warning)
	}
}

// anyStream reports whether a fact has the value for any of the trial's streams.
func anyStream(t *driver.Trial, fact, value string) bool {
	return slices.Contains(strings.Split(t.Set[fact], ","), value)
}

// streamsDiscard reports whether a limit can make a stream discard messages that a subscriber has not read. With the
// policy "new", a full stream refuses publishes instead, but still discards by age and per subject.
func streamsDiscard(t *driver.Trial) bool {
	limited := func(fact string) bool { return t.Set[fact] != "" && t.Set[fact] != noLimit }
	discardsOld := t.Set[factDiscard] == "" || anyStream(t, factDiscard, "old") // the default
	discardsWhenFull := discardsOld && (limited(natsserver.SetMaxMsgs) || limited(natsserver.SetMaxBytes))
	return discardsWhenFull || limited(factMaxAge) || limited(natsserver.SetMaxPerSubject)
}

// Survey implements driver.Surveyor.
func (Driver) Survey(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Survey, error) {
	return survey.OfJetStream(ctx, t, s)
}
