// Package fifo has a first-in, first-out queue in a circular buffer. It has no lock and no limit.
package fifo

import "math/bits"

// Queue holds elements, oldest first. The zero value is empty. The buffer doubles when it is full
// and never shrinks, so the user must limit the number of elements. A pointer to an element is valid
// until the queue changes.
type Queue[T any] struct {
	buf     []T // the length is a power of two
	head, n int
}

// WithRoom returns an empty queue that takes n elements without allocating. n must be at least 1.
func WithRoom[T any](n int) Queue[T] { return Queue[T]{buf: make([]T, 1<<bits.Len(uint(n-1)))} }

// Len returns the number of elements.
func (q *Queue[T]) Len() int { return q.n }

// Push adds v as the newest element.
func (q *Queue[T]) Push(v T) {
	if q.n == len(q.buf) {
		bigger := make([]T, max(8, 2*len(q.buf)))
		for i := range q.n {
			bigger[i] = q.buf[(q.head+i)&(len(q.buf)-1)]
		}
		q.buf, q.head = bigger, 0
	}
	q.buf[(q.head+q.n)&(len(q.buf)-1)] = v
	q.n++
}

// Pop removes and returns the oldest element. The queue must not be empty.
func (q *Queue[T]) Pop() T {
	var zero T
	v := q.buf[q.head]
	q.buf[q.head] = zero // so that the buffer does not keep v in memory
	q.head = (q.head + 1) & (len(q.buf) - 1)
	q.n--
	return v
}

// Front returns the oldest element. The queue must not be empty.
func (q *Queue[T]) Front() *T { return &q.buf[q.head] }

// Back returns the newest element. The queue must not be empty.
func (q *Queue[T]) Back() *T { return &q.buf[(q.head+q.n-1)&(len(q.buf)-1)] }

// At returns the element behind the i oldest ones. i must be less than Len.
func (q *Queue[T]) At(i int) *T { return &q.buf[(q.head+i)&(len(q.buf)-1)] }
