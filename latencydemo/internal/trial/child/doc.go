// Package child runs the roles of a trial as processes. A Handle is the runner's end, which stands in for a side in another
// process. Main is the other end.
package child
