package socket

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"felix/latencydemo/driver"
)

// Subscription delivers straight from the buffer of its connection.
type Subscription struct{ *driver.Inbox }

// PassiveInbox implements driver.PassiveSubscription.
func (s Subscription) PassiveInbox() *driver.Inbox { return s.Inbox }

// Dropped returns 0, since there is no queue that could overflow.
func (Subscription) Dropped() uint64 { return 0 }

// CutOff returns the error of a subscription whose connection has ended with err.
func CutOff(err error) error {
	if _, ours := errors.AsType[*driver.TimeoutError](err); ours {
		return err
	}
	return fmt.Errorf("the server cut the subscriber off: %w", err)
}

// Closer is a Conn, or a Protocol that says goodbye first.
type Closer interface{ Close() }

// Opened collects the connections of subscribers, and implements driver.Subscribers.Close. It is safe for concurrent use.
type Opened struct {
	mu      sync.Mutex
	clients []Closer
}

// Keep adds c to the connections that Close closes.
func (o *Opened) Keep(c Closer) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.clients = append(o.clients, c)
}

// Close closes the connections.
func (o *Opened) Close(context.Context) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, c := range o.clients {
		c.Close()
	}
	return nil
}
