// Package fifo implements an unbounded first-in, first-out queue in a circular buffer.
package fifo

import "math/bits"

// A Queue is a first-in, first-out queue. The zero value is an empty queue. A Queue is not safe for
// concurrent use.
//
// The buffer doubles when full and never shrinks, so the caller must limit the number of elements.
// Pointers returned by Front, Back and At are valid until the next Push or Pop.
type Queue[T any] struct {
	buf  []T // the length is 0 or a power of two
	head int // index of the oldest element
	n    int // number of elements
}

// minCapacity is the smallest buffer that Push allocates.
const minCapacity = 8

// WithRoom returns an empty queue that can hold n elements without allocating. n must be at least 1.
func WithRoom[T any](n int) Queue[T] {
	capacity := 1 << bits.Len(uint(n-1)) // n rounded up to a power of two
	return Queue[T]{buf: make([]T, capacity)}
}

// Len returns the number of elements.
func (q *Queue[T]) Len() int { return q.n }

// Push adds v as the newest element.
func (q *Queue[T]) Push(v T) {
	if q.n == len(q.buf) {
		q.grow()
	}
	q.buf[q.index(q.n)] = v
	q.n++
}

// Pop removes and returns the oldest element. The queue must not be empty.
func (q *Queue[T]) Pop() T {
	var zero T
	v := q.buf[q.head]
	q.buf[q.head] = zero // drop the buffer's reference, for the garbage collector
	q.head = q.index(1)
	q.n--
	return v
}

// PopBack removes and returns the newest element. The queue must not be empty.
func (q *Queue[T]) PopBack() T {
	var zero T
	v := *q.Back()
	*q.Back() = zero
	q.n--
	return v
}

// Front returns a pointer to the oldest element. The queue must not be empty.
func (q *Queue[T]) Front() *T { return &q.buf[q.head] }

// Back returns a pointer to the newest element. The queue must not be empty.
func (q *Queue[T]) Back() *T { return &q.buf[q.index(q.n-1)] }

// At returns a pointer to the element at position i, where 0 is the oldest. i must be less than Len.
func (q *Queue[T]) At(i int) *T { return &q.buf[q.index(i)] }

// index returns the index in buf of position i in the queue. The length of buf is a power of two,
// so the mask wraps the index without a division.
func (q *Queue[T]) index(i int) int { return (q.head + i) & (len(q.buf) - 1) }

// grow doubles the buffer, and moves the oldest element to index 0.
func (q *Queue[T]) grow() {
	bigger := make([]T, max(minCapacity, 2*len(q.buf)))
	for i := range q.n {
		bigger[i] = q.buf[q.index(i)]
	}
	q.buf = bigger
	q.head = 0
}
