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
	// Objects is a list with the methods Add, Drop and Of.
	Objects = remains.List
)

// Remover is an optional interface for a Preparer that adds to Server.Own all that it or the clients will create, before they do.
// The benchmark then names what a killed trial may have left, and lets a later one remove it.
type Remover interface {
	// Remove deletes the objects of s.Own, which may be those of another case, and need not exist. It drops each from the list
	// when it is gone, and gets more time for as long as it does. The remove of Prepare should do the same.
	Remove(ctx context.Context, t *Trial, s *Server) error
}

// Own returns s.Objects, which the first call makes if it is nil.
func (s *Server) Own() *Objects {
	if s.Objects == nil {
		s.Objects = &Objects{}
	}
	return s.Objects
}
