// Package remains keeps account of what a run has created on a user's server. The account is a file that outlasts a killed
// run, so that the command can name what may be left, and a later one can remove exactly that.
package remains

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"felix/internal/small/phrase"
)

// Kind is a noun in the singular, such as "queue".
type Kind string

// Object is something on a server that outlasts the connection which has created it.
type Object struct {
	Kind   Kind   `json:"kind"`
	Name   string `json:"name"`
	Within string `json:"within,omitempty"` // the object of the user's that holds it, if any
	// Named says that the user has chosen the name. Others may then come to use the object, so no later run removes it unasked.
	Named bool `json:"named,omitempty"`
	End   bool `json:"end,omitempty"` // it is an end of a path
	// Identity tells the object from a later one of the same name, as the id of a topic does. Only a Named one needs it.
	Identity string `json:"identity,omitempty"`
	// Limit is one that the run has given the object, as the server spells it. It must not outlast the run if the object does.
	Limit string `json:"limit,omitempty"`
}

func (o Object) String() string {
	if o.Within == "" {
		return o.Name
	}
	return o.Name + " of " + o.Within
}

// List holds the objects that a run may have on a server. The zero value has no file. It is safe for concurrent use.
type List struct {
	Examined atomic.Int64 // messages that a removal has read, which shows that it gets on

	mu      sync.Mutex
	objects map[Object]bool
	dropped int
	file    *file // may be nil

	exempt bool // see Exempt
	spared []Spared
}

// change is a line of the file.
type change struct {
	Object
	Gone bool `json:"gone,omitempty"`
}

// Add notes objects. Call it before the request that creates them.
func (l *List) Add(objects ...Object) {
	for _, o := range objects {
		l.apply(change{Object: o})
	}
}

// Drop notes that objects have been deleted, or were never created.
func (l *List) Drop(objects ...Object) {
	for _, o := range objects {
		l.apply(change{Object: o, Gone: true})
	}
}

func (l *List) apply(c change) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch listed := l.objects[c.Object]; {
	case listed != c.Gone:
		return
	case c.Gone:
		delete(l.objects, c.Object)
		l.dropped++
	case l.objects == nil:
		l.objects = map[Object]bool{c.Object: true}
	default:
		l.objects[c.Object] = true
	}
	if l.file != nil {
		l.file.append(c)
	}
}

// Dropped returns how many objects have left the list so far.
func (l *List) Dropped() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dropped
}

// All returns the objects, by kind and name.
func (l *List) All() []Object {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedFunc(maps.Keys(l.objects), func(a, b Object) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Within, b.Within))
	})
}

// Of returns the objects of one kind, by name.
func (l *List) Of(kind Kind) []Object {
	return slices.DeleteFunc(l.All(), func(o Object) bool { return o.Kind != kind })
}

// String names the first few objects, as "queue a, queue b, queue c, and 7 more".
func (l *List) String() string { return strings.Join(phrase.FirstFew(l.names(), 3), ", ") }

func (l *List) names() (names []string) {
	for _, o := range l.All() {
		names = append(names, fmt.Sprintf("%s %v", o.Kind, o))
	}
	return names
}
