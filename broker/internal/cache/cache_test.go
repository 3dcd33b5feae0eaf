package cache

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/felix/wire"
)

// Values that had expired once stayed, and live ones had to make room for new ones.
func TestExpiredValuesMakeRoom(t *testing.T) { synctest.Test(t, expiredValuesMakeRoom) }

func expiredValuesMakeRoom(t *testing.T) {
	scope := wire.Scope{Tenant: "t1", Namespace: "default", Stream: "c"}
	const maxBytes = 64 << 20
	c := New([]wire.Scope{scope}, maxBytes)
	key := func(name string) Key { return Key{Scope: scope, Name: name} }
	c.Put(key("kept"), []byte("x"), nil)
	soon, value := uint64(1), make([]byte, 1<<20)
	for i := range maxBytes>>20 - 1 {
		c.Put(key(strconv.Itoa(i)), value, &soon)
	}
	time.Sleep(2 * time.Millisecond)
	for i := range 5 {
		c.Put(key("new "+strconv.Itoa(i)), value, nil)
	}
	if c.Get(key("kept")) == nil || c.Get(key("new 0")) == nil {
		t.Error("a value without an end had to make room for expired ones")
	}
	if _, evicted := c.Use(); evicted != 0 {
		t.Errorf("%d expired values count as evicted", evicted)
	}
}
