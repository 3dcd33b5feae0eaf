package fifo

import "testing"

// Two elements enter for each that leaves, so the buffer grows while its content wraps around.
func TestOrder(t *testing.T) {
	for _, q := range []Queue[int]{{}, WithRoom[int](1), WithRoom[int](5)} {
		for i := range 100 {
			q.Push(2 * i)
			q.Push(2*i + 1)
			got := [...]int{q.Len(), *q.Front(), *q.At(1), *q.Back()}
			if want := [...]int{i + 2, i, i + 1, 2*i + 1}; got != want {
				t.Fatalf("Len, Front, At(1), Back = %v, want %v", got, want)
			}
			if got := q.Pop(); got != i {
				t.Fatalf("Pop = %d, want %d", got, i)
			}
		}
	}
}

func TestWithRoom(t *testing.T) {
	for n, want := range map[int]int{1: 1, 3: 4, 256: 256, 257: 512} {
		if got := len(WithRoom[int](n).buf); got != want {
			t.Errorf("WithRoom(%d) has room for %d, want %d", n, got, want)
		}
	}
}

func TestPopBack(t *testing.T) {
	var q Queue[int]
	for i := range 100 { // the head goes round the buffer
		q.Push(i)
		q.Push(-i)
		if got, want := [...]int{q.PopBack(), q.Len(), q.Pop()}, [...]int{-i, 1, i}; got != want {
			t.Fatalf("PopBack, Len, Pop = %v, want %v", got, want)
		}
	}
}
