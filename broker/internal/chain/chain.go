// Package chain has the intrusive linked list of the broker's queues and waiting lines.
package chain

// A List is an intrusive doubly linked list: each element embeds its own link. Adding an element
// therefore allocates nothing, and removing one takes constant time. The zero value is an empty
// chain. The lock that guards a chain must also guard its links.
//
// For example:
//
//	type job struct{ link chain.Link[job] }
//
//	var queue chain.List[job]
//	j := new(job)
//	queue.PushBack(j, &j.link)
//	j.link.Unlink() // needs no reference to queue
type List[T any] struct {
	head, tail *Link[T]
	n          int // number of elements
}

// A Link is an element's place in one chain. An element that is in two chains at once has two
// links.
type Link[T any] struct {
	owner      *T // the element that this link is a field of
	prev, next *Link[T]
	in         *List[T] // the chain that holds the link, or nil
}

// Len returns the number of elements.
func (c *List[T]) Len() int { return c.n }

// Head returns the link of the first element, or nil if the chain is empty.
func (c *List[T]) Head() *Link[T] { return c.head }

// First returns the element at the front, or nil if the chain is empty.
func (c *List[T]) First() *T {
	if c.head == nil {
		return nil
	}
	return c.head.owner
}

// PushBack adds owner at the end. l must be an unlinked field of owner.
func (c *List[T]) PushBack(owner *T, l *Link[T]) {
	*l = Link[T]{owner: owner, prev: c.tail, in: c}
	if c.tail == nil {
		c.head = l
	} else {
		c.tail.next = l
	}
	c.tail = l
	c.n++
}

// PushFront adds owner at the front. l must be an unlinked field of owner.
func (c *List[T]) PushFront(owner *T, l *Link[T]) {
	*l = Link[T]{owner: owner, next: c.head, in: c}
	if c.head == nil {
		c.tail = l
	} else {
		c.head.prev = l
	}
	c.head = l
	c.n++
}

// Owner returns the element that l is a field of. l must be in a chain.
func (l *Link[T]) Owner() *T { return l.owner }

// Next returns the link of the following element, or nil.
func (l *Link[T]) Next() *Link[T] { return l.next }

// Linked reports whether l is in a chain.
func (l *Link[T]) Linked() bool { return l.in != nil }

// Unlink removes l from its chain. It does nothing if l is not in a chain.
func (l *Link[T]) Unlink() {
	c := l.in
	if c == nil {
		return
	}
	if l.prev == nil {
		c.head = l.next
	} else {
		l.prev.next = l.next
	}
	if l.next == nil {
		c.tail = l.prev
	} else {
		l.next.prev = l.prev
	}
	c.n--
	*l = Link[T]{}
}
