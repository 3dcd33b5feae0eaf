package broker

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"math"
	"os"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"felix/broker/internal/cache"
	"felix/broker/internal/frames"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// A clientStream serves the requests on one QUIC stream that a client opened: authentication first,
// then publishes, subscribes and cache requests. A unidirectional stream is publish-only, because
// the broker cannot reply on it.
//
// One goroutine reads the requests, executes them and writes the replies, so an idle broker handles
// a publish and its ack without switching goroutines. While more requests are buffered, replies are
// collected into a single write.
//
// The methods that execute requests return an error only to end the stream, and the kind of error
// decides how it is closed. A failure that the stream survives is reported in a reply instead.
type clientStream struct {
	conn *conn
	recv *unreadMeter
	send *quic.Stream  // nil on a publish-only stream
	in   frames.Reader // reads recv

	replies replies // collects the replies and writes them to send
	scratch []byte  // buffer for small JSON bodies
	held    int64   // bytes that count against Config.UnfinishedMaxBytes; see takeBytes

	wasReset bool // the broker has reset both directions
	late     bool // it was opened after the broker began to stop, and may only go on with what the client had

	watched frames.Watch            // detects stalled frames; used only by Broker.watch
	cutOff  atomic.Pointer[refusal] // set when Broker.watch ends the stream, because its client is slow or its token has expired
	granted atomic.Pointer[Grant]   // the next value of grant; nil before authentication, and once the token has expired

	grant   *Grant // what the client's token allows; nil before authentication
	offsets bool   // the client wants event frames with base offsets
	notices bool   // the client takes more than plain version 1
	joined  bool   // the latest wire.PublishJoined was on
	series  wire.Series
	turn    *streamTurn // in that series; nil without one
	reach   *reach      // of that series; likewise

	// For a client that can go on with another connection.
	resumes      *tenantUse // keeps what that takes; nil unless wire.Auth.Resumes was granted
	refusalsRead *uint64    // wire.Auth.Refusals
	ledger       *ledger    // nil unless the stream also has its turn in a series
	confirmed    uint64     // the Batches of the last receipt

	receipt     wire.PublishReceipt // counts the publishes without acks
	owesReceipt bool                // a shutdown sends it

	routes    map[wire.Scope]*stream // cache of the streams that the client may publish to
	run       joinRun
	admission admissionWait // state of a publish that is waiting for room

	lastPublish uint64 // the value of Broker.publishes after its latest publish
	lonePublish bool   // the only unwritten reply is the ack of a publish, and no other stream has published since the one before
}

// receiver is the receiving side of a QUIC stream, bidirectional or unidirectional.
type receiver interface {
	transport.PeekReader
	CancelRead(quic.StreamErrorCode)
	SetReadDeadline(time.Time) error
	SetReceiveFinalSizeCallback(func(int64))
}

func newClientStream(c *conn, recv *unreadMeter, send *quic.Stream) *clientStream {
	s := &clientStream{conn: c, recv: recv, send: send}
	cfg := &c.broker.cfg
	s.admission.admitted = make(chan struct{}, 1)
	s.replies.ackWait = cfg.AckWait
	s.replies.changed.L = &s.replies.mu
	if send != nil {
		s.replies.send = send // an interface holding a nil *quic.Stream would not be nil
	}
	s.in = frames.Reader{
		Src:        recv,
		MaxBytes:   min(authFrameBytes, cfg.MaxFrameBytes), // raised after authentication
		Wakeups:    &c.reads,
		BeforeRead: s.flushBeforeRead,
	}
	if cfg.AckOnCommit && send != nil {
		// The fan-out completes acks from other goroutines. This stream's goroutine still writes
		// the replies, except while it is blocked.
		s.replies.ackOnCommit = true
		s.replies.readerWrites = true
		s.in.AfterRead = s.replies.takeOver
	}
	return s
}

// serve runs the stream until it ends. The caller has counted it as authenticating, which serve undoes.
func (s *clientStream) serve() {
	defer s.conn.removeStream(s)
	defer s.in.Close()
	defer s.returnAllBytes()
	if s.replies.ackOnCommit {
		// Replies may have to wait for a fan-out. The end of the connection ends these waits too.
		unhook := context.AfterFunc(s.conn.quic.Context(), s.replies.connectionEnded)
		defer unhook()
		defer s.replies.close()
	}
	s.conn.addStream(s)
	cause := s.authenticateAndServe()
	if s.ledger == nil {
		s.leaveTurn()
	}
	s.end(cause)
	if s.ledger != nil { // only now does it have all outcomes
		s.ledger.wait(s.conn.quic)
		s.leaveTurn()
	}
	// QUIC keeps a stream until its last reply has arrived, which the client can put off for ever.
	// So the unread bytes of a stream that ended with a reply stay charged to the connection.
	if s.send == nil || s.wasReset {
		s.recv.release()
	}
}

// authenticateAndServe reads the stream for as long as possible, and returns why it must end.
func (s *clientStream) authenticateAndServe() error {
	s.conn.setReadDeadline(s, time.Now().Add(authTimeout))
	err := s.authenticate()
	s.conn.endAuthentication()
	if err != nil {
		return err
	}
	// Lift the limits on time and frame size that apply to unauthenticated clients.
	s.conn.setReadDeadline(s, time.Time{})
	s.in.MaxBytes = math.MaxInt // execute applies Config.MaxFrameBytes
	switch {
	case s.series.Name != "":
		return s.serveInTurn()
	case s.refusalsRead != nil: // it has no right to the series that it asks for
		return errForgotten
	}
	return s.serveRequests()
}

// serveInTurn is serveRequests for a stream that must not overtake those that it replaces.
func (s *clientStream) serveInTurn() error {
	key := seriesKey{Tenant: s.grant.Tenant(), Name: s.series.Name}
	s.reach = new(reach)
	s.turn = s.conn.broker.turns.Join(key, s.series.Generation, nil, s.reach.allows, func() {
		waitingStream{recv: s.recv, send: s.send}.cancel(transport.CodeDone)
	})
	if s.resumes != nil && s.refusalsRead == nil {
		s.resumes.ledgers.begin(s.series, s.reach, s.conn.quic)
	}
	err := s.replies.flush() // the answer to auth does not wait
	s.replies.takeOver()
	if err != nil {
		return err
	}
	if !s.turn.Await(s.conn.gone) {
		return errGone
	}
	if s.resumes != nil {
		if err := s.openLedger(); err != nil {
			return err
		}
	}
	return s.serveRequests()
}

func (s *clientStream) leaveTurn() {
	if s.turn != nil {
		s.turn.Leave()
	}
}

// serveRequests executes frames until the stream ends. It always returns an error.
func (s *clientStream) serveRequests() error {
	for {
		h, err := s.in.Header()
		if err != nil {
			return headerError(err)
		}
		if s.granted.Load() != s.grant {
			if err := s.takeRenewal(); err != nil {
				return err
			}
		}
		err = s.execute(h)
		if s.ledger != nil {
			s.noteExecuted(h, err)
		}
		if err != nil {
			return err
		}
		// Replies normally accumulate until s.in flushes them before its next Read. Flush early if
		// too many have accumulated.
		if s.replies.full() {
			err := s.replies.flush()
			s.replies.takeOver() // flush assumes that the reader blocks next, but it keeps running
			if err != nil {
				return err
			}
		}
		s.returnAllBytes()
	}
}

// headerError turns an invalid header into a violation: after such a header the broker cannot find
// the next frame. Other errors are returned unchanged.
func headerError(err error) error {
	switch {
	case errors.Is(err, wire.ErrFrameTooLarge):
		return &violation{code: transport.CodeLimit, err: err}
	case errors.Is(err, wire.ErrMagic), errors.Is(err, wire.ErrVersion):
		return protocolError(err)
	}
	return err
}

// jsonFrameFlags marks a frame whose body is a JSON message: none of the flags is set.
const jsonFrameFlags = 0

// execute reads the body of a frame and executes the request in it.
func (s *clientStream) execute(h wire.Header) error {
	if s.late && h.Flags != jsonFrameFlags {
		return errTooLate
	}
	if h.Length > s.conn.broker.cfg.MaxFrameBytes {
		return s.refuseLarge(h)
	}
	switch h.Flags {
	case wire.FlagPublish, wire.FlagPublish | wire.FlagAcked:
		return s.publishBinary(h)
	case jsonFrameFlags:
		return s.executeMessage(h)
	}
	// The flags are unknown, or only a broker sends such frames.
	if err := s.in.Discard(h.Length); err != nil {
		return err
	}
	if s.send == nil {
		return protocolError(wire.ErrUnsupportedFlags)
	}
	s.replies.add(wire.Error{Message: "unsupported frame flags"})
	return nil
}

// executeMessage reads and executes a JSON message.
func (s *clientStream) executeMessage(h wire.Header) error {
	m, err := s.readMessage(h)
	if err != nil && !errors.Is(err, wire.ErrUnknownType) { // unknown types are refused below
		return err
	}
	if s.late && !goesOn(m) {
		return errTooLate
	}
	switch m := m.(type) {
	case wire.Publish:
		return s.publishJSON(m.Scope, [][]byte{m.Payload}, m.RequestID, m.Ack)
	case wire.PublishMany:
		return s.publishJSON(m.Scope, m.Payloads, m.RequestID, m.Ack)
	case wire.PublishJoined:
		s.joined = m.On
		return nil
	case wire.RefusalReceipt:
		if s.ledger != nil {
			s.ledger.refusalsRead(m.Refusals)
			return nil
		}
	}
	if s.send != nil { // all other requests need a reply
		switch m := m.(type) {
		case wire.Subscribe:
			return s.subscribe(m)
		case wire.ReplayProgress:
			s.conn.replayProgress(m)
			return nil
		case wire.EventReceipt:
			s.conn.eventReceipt(m)
			return nil
		case wire.Unsubscribe:
			s.unsubscribe(m)
			return nil
		case wire.CachePut:
			return s.cachePut(m)
		case wire.CacheGet:
			return s.cacheGet(m)
		case wire.Auth:
			return &refusal{code: transport.CodeProtocol, message: "auth already established"}
		}
	}
	return &refusal{code: transport.CodeProtocol, message: "unexpected message type"}
}

// goesOn reports whether a request only serves a subscription that exists.
func goesOn(m wire.Message) bool {
	switch m := m.(type) {
	case wire.Subscribe:
		return m.Handover != nil
	case wire.EventReceipt, wire.ReplayProgress, wire.Unsubscribe:
		return true
	}
	return false
}

// readMessage reads and parses a JSON body. It returns wire.ErrUnknownType unchanged, and a
// violation for a body that does not parse.
func (s *clientStream) readMessage(h wire.Header) (wire.Message, error) {
	if h.Length <= smallBody {
		return s.readSmallMessage(h.Length)
	}
	return s.readLargeMessage(h.Length)
}

// readSmallMessage reads a body of n bytes into the stream's own buffer, and parses it.
func (s *clientStream) readSmallMessage(n int) (wire.Message, error) {
	if cap(s.scratch) < n {
		s.scratch = make([]byte, n)
	}
	body := s.scratch[:n]
	if err := s.in.Body(body); err != nil {
		return nil, err
	}
	return parseRequest(body)
}

// readLargeMessage reads a body of n bytes into a pooled buffer, and parses it. Both the body and
// the decoded message count against Config.UnfinishedMaxBytes.
func (s *clientStream) readLargeMessage(n int) (wire.Message, error) {
	b, err := s.readBatch(n)
	if err != nil {
		return nil, err
	}
	defer b.release()
	body := b.body(n)
	if err := s.takeBytes(estimateDecodedBytes(body)); err != nil {
		return nil, err
	}
	return parseRequest(body)
}

// estimateDecodedBytes estimates the memory that a JSON body needs once it is decoded. Text keeps
// about its length. Payloads in base64 become a quarter shorter, but each needs a slice header.
func estimateDecodedBytes(body []byte) int {
	const sliceHeaderBytes = 24
	commas := bytes.Count(body, []byte{','}) // one between any two payloads
	asText := len(body)
	asPayloads := len(body)/4*3 + sliceHeaderBytes*commas
	return max(asText, asPayloads)
}

// parseRequest parses a JSON body, with the errors that readMessage describes.
func parseRequest(body []byte) (wire.Message, error) {
	m, err := wire.ParseMessage(body)
	if err != nil && !errors.Is(err, wire.ErrUnknownType) {
		err = protocolError(err)
	}
	return m, err
}

const (
	// authTimeout limits the time from the start of a stream until its auth frame has been read completely.
	authTimeout = 5 * time.Second
	// authFrameBytes limits a frame before authentication. It leaves room for a token with many
	// permissions, but stops unauthenticated clients from making the broker hold megabytes.
	authFrameBytes = 32 << 10
)

// authenticate reads the first frame, which must be an auth message, and answers it.
func (s *clientStream) authenticate() error {
	auth, err := s.readAuth()
	if err != nil {
		return err
	}
	if beginsSeries := auth.Series.Name != "" && auth.Refusals == nil; s.late && (!auth.Resumes || beginsSeries) {
		return errTooLate
	}
	grant, err := s.conn.verifyToken(auth)
	if err != nil {
		s.conn.handleAuthFailure(auth.TenantID, err)
		return errAuthFailed
	}
	if len(auth.Series.Name) > wire.MaxSeriesName || len(auth.Client) > wire.MaxSeriesName {
		return errLongSeries
	}
	if why := s.conn.admit(grant.Tenant(), auth.Client); why != "" {
		s.conn.closeOverLimit(transport.CodeLimit, why)
		return errGone
	}
	if auth.Series.Name != "" && !s.conn.broker.mayTakeOver(grant, auth.Series.Name) {
		auth.Series, auth.Resumes = wire.Series{}, auth.Resumes && auth.Refusals != nil // only to be told that nothing is kept
	}
	s.grant = grant
	s.conn.noteGrant(grant)
	s.granted.Store(grant)
	s.series = auth.Series
	s.notices, s.owesReceipt = auth.Notices, auth.Notices
	if s.resumes = s.conn.broker.keeperOf(auth, grant.Tenant()); s.send == nil {
		s.resumes = nil
	}
	if s.late && s.resumes == nil {
		return errTooLate
	}
	if auth.ClientFlags == nil {
		s.replies.add(wire.OK{})
		return nil
	}
	accepted := wire.AuthOK{ServerFlags: wire.KnownFlags, ChecksStreams: auth.Notices, Stopping: s.late}
	if auth.Notices {
		accepted.ExpiresMs = grant.remainingMs()
	}
	if s.resumes != nil {
		accepted.Life, s.refusalsRead = s.conn.broker.life, auth.Refusals
	}
	if accepted.Heartbeats = auth.Heartbeats && s.send != nil && s.conn.quic.CanHeartbeat(); accepted.Heartbeats {
		s.conn.quic.StartHeartbeat(0)
		transport.ServeRequests(s.conn.quic, s.conn.serveRenewal)
		accepted.Renews = auth.Notices
		if s.resumes != nil {
			s.conn.redials.Store(true)
		}
	}
	if auth.Joins {
		accepted.Join = s.conn.broker.joinLimits
	}
	s.replies.add(accepted)
	s.offsets = auth.ClientFlags.Has(wire.FlagEventOffsets)
	return nil
}

// keeperOf returns the tenant that keeps the state of a client which asks for that, or nil if there is none.
func (b *Broker) keeperOf(auth wire.Auth, tenant string) *tenantUse {
	if !auth.Resumes || !auth.Notices || auth.ClientFlags == nil {
		return nil
	}
	return b.tenantsByName[tenant]
}

// readAuth reads the auth message. Any other frame, or a timeout, counts as a failed authentication.
func (s *clientStream) readAuth() (wire.Auth, error) {
	m, err := s.readFirstMessage()
	timedOut := errors.Is(err, os.ErrDeadlineExceeded) && !s.conn.isDraining() // shutdown also expires the deadline
	if timedOut {
		return wire.Auth{}, s.refuseMissingAuth(errors.New("no auth frame in time"))
	}
	if err != nil && !errors.Is(err, wire.ErrUnknownType) { // unknown types are refused below
		return wire.Auth{}, err
	}
	auth, isAuth := m.(wire.Auth)
	if !isAuth {
		return wire.Auth{}, s.refuseMissingAuth(errors.New("first frame is no auth"))
	}
	return auth, nil
}

// readFirstMessage reads the message in the first frame. The message is nil if the frame is binary.
func (s *clientStream) readFirstMessage() (wire.Message, error) {
	h, err := s.in.Header()
	if err != nil {
		return nil, headerError(err)
	}
	if h.Flags != jsonFrameFlags {
		return nil, nil
	}
	return s.readMessage(h)
}

// refuseMissingAuth counts a failed authentication, and returns the refusal that ends the stream.
func (s *clientStream) refuseMissingAuth(problem error) error {
	s.conn.handleAuthFailure("", problem)
	return &refusal{code: transport.CodeAuth, message: "auth required"}
}

// These errors end one stream but leave the connection open.
type (
	// A refusal ends the stream after an error message, or after a publish_error if request is set.
	// A publish-only stream has no replies, so its client sees only the code.
	refusal struct {
		code    transport.ApplicationErrorCode
		message string
		request *uint64
	}
	// A violation resets both directions without a message, because the broker cannot tell what the
	// client meant.
	violation struct {
		code transport.ApplicationErrorCode
		err  error
	}
)

func (r *refusal) Error() string   { return r.message }
func (v *violation) Error() string { return v.err.Error() }

var (
	// errFinished ends a stream whose last request has been answered, as the protocol demands.
	errFinished = errors.New("finished")
	// errGone means that the connection has ended or is being closed.
	errGone = errors.New("connection ended")
	// errTooLate ends a stream that a stopping broker does not serve.
	errTooLate = &violation{code: transport.CodeShutdown, err: errShuttingDown}
	// errAuthFailed does not tell the client why its token is refused.
	errAuthFailed = &refusal{code: transport.CodeAuth, message: "auth failed"}
	// errLongSeries refuses a name beyond wire.MaxSeriesName.
	errLongSeries = &refusal{code: transport.CodeLimit, message: "series name too long"}
	// errReply means that a reply could not be written.
	errReply = errors.New("client stopped reading replies")
)

func protocolError(err error) error { return &violation{transport.CodeProtocol, err} }

// end writes the outstanding replies and closes both directions of the stream. cause decides
// whether the stream is finished normally, refused with a message, or reset.
func (s *clientStream) end(cause error) {
	switch why := s.cutOff.Load(); {
	case why == nil || !errors.Is(cause, os.ErrDeadlineExceeded):
	case why == errExpired:
		cause = why
	default:
		s.conn.broker.warn("stream ended", "remote", s.conn.remote, "tenant", s.conn.tenantName(), "cause", why.message)
		if cause = why; s.stallsAnew() {
			cause = &violation{code: transport.CodeSilent, err: why}
		}
	}
	var refused *refusal
	var invalid *violation
	switch {
	case errors.Is(cause, io.EOF):
		// The client has ended the stream. Ending our side tells the client that we read
		// everything.
		s.finish()
	case errors.Is(cause, errFinished):
		s.finish()
		s.awaitEnd()
	case errors.As(cause, &refused):
		s.refuse(refused)
	case errors.As(cause, &invalid):
		s.logReset(cause)
		s.reset(invalid.code)
	case errors.Is(cause, io.ErrUnexpectedEOF):
		s.logReset(cause)
		s.reset(transport.CodeProtocol)
	case errors.Is(cause, os.ErrDeadlineExceeded):
		// The broker is shutting down. The sending side stays open until the connection closes,
		// because ending it would tell the client that we read everything.
		s.addLastReceipt()
		_, _ = s.replies.drain() // there is nobody to report an error to
		s.recv.CancelRead(quic.StreamErrorCode(transport.CodeShutdown))
		// A client that may come back must not wait for the answer to a request that was not read.
		if s.send != nil && s.grant == nil {
			s.send.CancelWrite(quic.StreamErrorCode(transport.CodeShutdown))
		} else if s.resumes != nil && s.series.Name == "" {
			s.send.Close()
		}
	default: // the client stopped reading replies, or the connection has ended
		s.reset(transport.CodeDone)
	}
}

// addLastReceipt tells a publisher without acks how far the broker has read.
func (s *clientStream) addLastReceipt() {
	if s.owesReceipt && s.receipt.Batches > 0 {
		s.replies.add(s.receipt)
	}
}

func (s *clientStream) logReset(cause error) {
	s.conn.broker.cfg.Logger.Debug("stream reset", "remote", s.conn.remote, "cause", cause)
}

// finish writes the outstanding replies and ends the sending side.
func (s *clientStream) finish() {
	if s.send == nil {
		return
	}
	if _, err := s.replies.drain(); err != nil {
		s.send.CancelWrite(quic.StreamErrorCode(transport.CodeDone))
		return
	}
	s.send.Close()
}

// refuse tells the client why the stream ends, and ends both directions.
func (s *clientStream) refuse(r *refusal) {
	if s.confirmReads(); r == errExpired {
		s.addLastReceipt()
	}
	if r.request != nil {
		s.replies.add(wire.PublishError{RequestID: *r.request, Message: r.message})
	} else {
		s.replies.add(wire.Error{Message: r.message})
	}
	s.recv.CancelRead(quic.StreamErrorCode(r.code))
	s.finish()
}

// resetLinger is how long reset waits between writing the last replies and resetting the stream.
const resetLinger = 200 * time.Millisecond

// reset writes the outstanding replies and resets both directions.
func (s *clientStream) reset(code transport.ApplicationErrorCode) {
	s.recv.CancelRead(quic.StreamErrorCode(code))
	if s.send == nil {
		return
	}
	if hadReplies, err := s.replies.drain(); hadReplies && err == nil {
		// A reset makes the client discard received data that it has not read. The requests before
		// the invalid one were good, so give the client time to read their replies.
		select {
		case <-time.After(resetLinger):
		case <-s.replaced():
		case <-s.conn.gone:
		}
	}
	s.send.CancelWrite(quic.StreamErrorCode(code))
	s.wasReset = true
}

// finishTimeout limits the wait for the client to end its side, after the broker has ended its own.
const finishTimeout = 5 * time.Second

// awaitEnd waits until the client ends its side. If the client sends more data or takes longer than
// finishTimeout, awaitEnd tells it to stop.
func (s *clientStream) awaitEnd() {
	s.conn.setReadDeadline(s, time.Now().Add(finishTimeout))
	if err := s.in.Fill(1); !errors.Is(err, io.EOF) {
		s.recv.CancelRead(quic.StreamErrorCode(transport.CodeDone))
	}
}

// cachePut executes a cache_put request. A request without an id must be the last on its stream, so
// cachePut returns errFinished to end the stream after the reply.
func (s *clientStream) cachePut(m wire.CachePut) error {
	if r := s.allowed(ActionCacheWrite, m.Scope); r != nil {
		return r
	}
	store := s.conn.broker.cache
	if !store.Registered(m.Scope) {
		s.replies.add(cacheNotFound(m.Scope))
		return nil
	}
	value := m.Value
	if value == nil {
		value = []byte{}
	}
	if !store.Put(cache.Key{Scope: m.Scope, Name: m.Key}, value, m.TTLMs) {
		s.replies.add(wire.Error{Message: "cache value too large"})
		return nil
	}
	if m.RequestID == nil {
		s.replies.add(wire.OK{})
		return errFinished
	}
	s.replies.add(wire.CacheOK{RequestID: *m.RequestID})
	return nil
}

// cacheGet executes a cache_get request. See cachePut for errFinished.
func (s *clientStream) cacheGet(m wire.CacheGet) error {
	if r := s.allowed(ActionCacheRead, m.Scope); r != nil {
		return r
	}
	store := s.conn.broker.cache
	if !store.Registered(m.Scope) {
		s.replies.add(cacheNotFound(m.Scope))
		return nil
	}
	value := store.Get(cache.Key{Scope: m.Scope, Name: m.Key})
	if size := base64.StdEncoding.EncodedLen(len(value)); size > smallBody {
		// A large reply counts against Config.UnfinishedMaxBytes until it is written.
		if err := s.takeBytes(size); err != nil {
			return err
		}
	}
	s.replies.add(wire.CacheValue{Scope: m.Scope, Key: m.Key, Value: value, RequestID: m.RequestID})
	if m.RequestID == nil {
		return errFinished
	}
	return nil
}

func cacheNotFound(scope wire.Scope) wire.Error {
	return wire.Error{Message: "cache scope not found: " + scope.String()}
}
