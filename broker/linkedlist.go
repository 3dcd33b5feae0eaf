package broker

// A chain is an intrusive doubly linked list: each element embeds its own link. Adding an element
// therefore allocates nothing, and removing one takes constant time. The zero value is an empty
// chain. The lock that guards a chain must also guard its links.
//
// For example:
//
//	type job struct{ link link[job] }
//
//	var queue chain[job]
//	j := new(job)
//	queue.pushBack(j, &j.link)
//	j.link.unlink() // needs no reference to queue
type chain[T any] struct {
	head, tail *link[T]
	n          int // number of elements
}

// A link is an element's place in one chain. An element that is in two chains at once has two
// links.
type link[T any] struct {
	owner      *T // the element that this link is a field of
	prev, next *link[T]
	in         *chain[T] // the chain that holds the link, or nil
}

// first returns the element at the front, or nil if the chain is empty.
func (c *chain[T]) first() *T {
	if c.head == nil {
		return nil
	}
	return c.head.owner
}

// pushBack adds owner at the end. l must be an unlinked field of owner.
func (c *chain[T]) pushBack(owner *T, l *link[T]) {
	*l = link[T]{owner: owner, prev: c.tail, in: c}
	if c.tail == nil {
		c.head = l
	} else {
		c.tail.next = l
	}
	c.tail = l
	c.n++
}

// pushFront adds owner at the front. l must be an unlinked field of owner.
func (c *chain[T]) pushFront(owner *T, l *link[T]) {
	*l = link[T]{owner: owner, next: c.head, in: c}
	if c.head == nil {
		c.tail = l
	} else {
		c.head.prev = l
	}
	c.head = l
	c.n++
}

// linked reports whether l is in a chain.
func (l *link[T]) linked() bool { return l.in != nil }

// unlink removes l from its chain. It does nothing if l is not in a chain.
func (l *link[T]) unlink() {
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
	*l = link[T]{}
}
