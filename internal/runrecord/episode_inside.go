package runrecord

// Inside tells what a server did during an Episode, as far as its profile or Felix's own counters show it.
type Inside struct {
	Function string `json:"function,omitempty"` // that has used the most CPU time beyond its usual share
}
