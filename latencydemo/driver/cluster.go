package driver

import "context"

// ClusterWaiter is a System whose nodes accept clients before they have become a cluster.
type ClusterWaiter interface {
	// WaitForCluster returns once the server that the trial has just started is ready for Prepare, and at once if it is a single
	// node. When ctx ends, it returns what was still missing. It leaves to Prepare the errors that waiting does not mend.
	WaitForCluster(ctx context.Context, t *Trial, s *Server) error
}
