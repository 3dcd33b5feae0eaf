package clients

import (
	"context"

	"felix/latencydemo/driver"
)

// AnyNode connects a client whose questions every node of a cluster can answer. The zero value begins with the first node.
type AnyNode struct{ current int }

// Dial calls dial with s or one of its Spare nodes, until that succeeds or each has failed. The next call begins where this one
// has ended, so a frozen node uses up only one ctx.
func (n *AnyNode) Dial(ctx context.Context, s *driver.Server, dial func(node *driver.Server) error) (err error) {
	nodes := append([]*driver.Server{s}, s.Spare...)
	for range nodes {
		if err = dial(nodes[n.current]); err == nil {
			return nil
		}
		n.current = (n.current + 1) % len(nodes)
		if ctx.Err() != nil {
			break
		}
	}
	return err
}
