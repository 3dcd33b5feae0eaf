package path

import (
	"bytes"
	"net"
	"slices"

	"felix/internal/cli"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
)

// checkEndsDiffer refuses a path whose subscribers would read the very messages of the publishers, under another name or address.
func (t *path) checkEndsDiffer(a *role.Access) error {
	near, far := optional.OrZero(a.Prepared), optional.OrZero(a.Far.Prepared)
	sameName := len(near.Streams) > 0 && slices.Equal(near.Streams, far.Streams) && isSameLocalServer(a, a.Far)
	if t.nearPlan.Case.System != t.farPlan.Case.System || !sameName && !far.Facts.Place.Includes(near.Facts.Place) {
		return nil
	}
	return cli.Usagef("name only what your service writes, or leave --sub-stream out to measure the server",
		"--sub-stream %s: it gets the messages for %s straight from the publishers, so nothing lies between",
		t.plan.Path.Stream, t.nearPlan.Scopes()[0].Stream)
}

// isSameLocalServer reports whether two accesses lead to one port of one process. Another login may lead to another account there,
// and with TLS another name may lead to another server behind a proxy.
func isSameLocalServer(a, b *role.Access) bool {
	pid := func(a *role.Access) int { return optional.OrZero(a.Prepared.InUse).PID }
	hostA, portA, _ := net.SplitHostPort(a.Addr) // both have been dialled
	hostB, portB, _ := net.SplitHostPort(b.Addr)
	twoNames := net.ParseIP(hostA) == nil && net.ParseIP(hostB) == nil && hostA != hostB
	sameLogin := a.Token == b.Token && bytes.Equal(a.Creds, b.Creds) && a.Path == b.Path
	return pid(a) != 0 && pid(a) == pid(b) && portA == portB && sameLogin && !twoNames
}
