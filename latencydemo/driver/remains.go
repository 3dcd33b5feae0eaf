package driver

import (
	"context"

	"felix/internal/machine/remains"
)

type (
	// Object is something on a server that outlasts the connection which has created it, such as a queue.
	Object = remains.Object
	// ObjectKind is a noun in the singular, such as "queue".
	ObjectKind = remains.Kind
	// Objects is a list with the methods Add, Identify, Delete, Drop and Of.
	Objects = remains.List
	// Sighting is what a server tells of an Object, from which Objects.Delete decides whether it may go.
	Sighting = remains.Sighting
	// Spared is an Object that Objects.Delete has left on the server.
	Spared = remains.Spared
)

// Remover is an optional interface for a Preparer that adds to Server.Own all that it or the clients will create, before they do.
// The benchmark then names what a killed trial may have left, and lets a later one remove it.
type Remover interface {
	// Remove deletes the objects of s.Own, which may be those of another case, and need not exist. It drops each from the list
	// when it is gone, and gets more time for as long as it does. The remove of Prepare should do the same.
	// Whatever others could use, such as a stream, goes through Objects.Delete. s.TrialID is that of the run which has left them.
	Remove(ctx context.Context, t *Trial, s *Server) error
}

// Own returns s.Objects, which the first call makes if it is nil.
func (s *Server) Own() *Objects {
	if s.Objects == nil {
		s.Objects = &Objects{}
	}
	return s.Objects
}

// NewObject returns the Object for a stream of t, or for what stands for one, such as an exchange.
func (s *Server) NewObject(t *Trial, kind ObjectKind, name string) Object {
	return Object{Kind: kind, Name: name, Named: s.StreamsNamed, End: t.End != BothEnds}
}

// Wrote reports whether a stored payload is one of the run that s.Own belongs to. A removal gets more time for as long as it asks.
func (s *Server) Wrote(payload []byte) bool { return s.IsOwnPayload == nil || s.IsOwnPayload(payload) }
