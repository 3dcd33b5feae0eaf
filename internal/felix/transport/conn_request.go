package transport

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// A client can send a request in datagrams, beside its heartbeats, if the server has offered that. Flow control then holds up
// neither it nor its reply. A request takes up to maxPieces datagrams, and a reply one:
//
//	flags (1 byte) | number of the request (8) | index of the piece (1) | count of the pieces (1) | data
//
// The client repeats all pieces until the reply comes, so the server may execute a request more than once. The server keeps only
// the pieces of the highest number.
const (
	pieceOfRequest = 1 << 2 // these share their byte with the flags of heartbeats
	pieceOfReply   = 1 << 3

	pieceHeadBytes = 11
	pieceDataBytes = 1 << 10 // fits into the smallest packet
	maxPieces      = 32
)

// A RequestHandler must not block, and must call reply from another goroutine, with at most 1 KiB. Until then it gets no further
// request.
type RequestHandler func(request []byte, reply func([]byte))

// requests is one end's state of the requests on a connection.
type requests struct {
	mu      sync.Mutex
	number  uint64      // of the latest request
	replies chan []byte // of the client, for that request; capacity 1

	// Of the server.
	handler RequestHandler
	pieces  [][]byte // of that request; nil for those that have not come
	busy    bool     // the handler has not replied
}

// ServeRequests passes the peer's requests to handler. StartHeartbeat must have been called.
func ServeRequests(c *Conn, handler RequestHandler) {
	r := &c.heartbeat.Load().requests
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handler = handler
}

// Request sends a request of at most 32 KiB, and returns the reply. Only one call at a time is allowed.
func Request(ctx context.Context, c *Conn, request []byte) ([]byte, error) {
	h := c.heartbeat.Load()
	if h == nil {
		return nil, errors.New("a request needs heartbeats")
	}
	pieces := slices.Collect(slices.Chunk(request, pieceDataBytes))
	if len(pieces) > maxPieces {
		return nil, fmt.Errorf("request of %d bytes: want at most %d", len(request), maxPieces*pieceDataBytes)
	}
	r, replies := &h.requests, make(chan []byte, 1)
	r.mu.Lock()
	r.number++
	number := r.number
	r.replies = replies
	r.mu.Unlock()
	for {
		for i, data := range pieces {
			c.sendPiece(pieceOfRequest, number, i, len(pieces), data)
		}
		select {
		case reply := <-replies:
			return reply, nil
		case <-time.After(c.Deadline() / 2):
		case <-c.Context().Done():
			return nil, context.Cause(c.Context())
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (c *Conn) sendPiece(flags byte, number uint64, index, count int, data []byte) {
	head := append(binary.BigEndian.AppendUint64([]byte{flags}, number), byte(index), byte(count))
	_ = c.SendDatagram(append(head, data...)) // if it fails, the connection has ended or the piece counts as lost
}

func isPiece(datagram []byte) bool {
	return len(datagram) > pieceHeadBytes && datagram[0]&(pieceOfRequest|pieceOfReply) != 0
}

// take takes a datagram for which isPiece holds.
func (r *requests) take(c *Conn, piece []byte) {
	number, index, count, data := binary.BigEndian.Uint64(piece[1:]), int(piece[9]), int(piece[10]), piece[pieceHeadBytes:]
	r.mu.Lock()
	defer r.mu.Unlock()
	if piece[0]&pieceOfReply != 0 {
		if r.replies != nil && number == r.number {
			r.replies <- data
			r.replies = nil
		}
		return
	}
	if r.handler == nil || r.busy || number < r.number || index >= count || count > maxPieces || len(data) > pieceDataBytes {
		return
	}
	if number > r.number || count != len(r.pieces) {
		r.number, r.pieces = number, make([][]byte, count)
	}
	if r.pieces[index] = data; slices.ContainsFunc(r.pieces, func(p []byte) bool { return p == nil }) {
		return
	}
	request := bytes.Join(r.pieces, nil)
	r.pieces, r.busy = nil, true
	r.handler(request, func(reply []byte) {
		c.sendPiece(pieceOfReply, number, 0, 1, reply)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.busy = false
	})
}
