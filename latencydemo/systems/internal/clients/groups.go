package clients

import (
	"crypto/rand"
	"fmt"
)

// groupPrefix keeps the groups of this process apart from the user's, and from those of another trial on the same server. All
// members of a group are in one process.
var groupPrefix = "latencydemo-" + rand.Text()[:12]

// GroupName returns the name under which the members of a group of a stream subscribe.
func GroupName(stream, group int) string { return fmt.Sprintf("%s-%d-%d", groupPrefix, stream, group) }
