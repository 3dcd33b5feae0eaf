//go:build !linux && !darwin

package lock

// This system has no flock, so Lock only warns that measurements may overlap.
const (
	canLock   = false
	openFlags = 0
)

// TryFlock locks nothing and always succeeds.
func TryFlock(*os.File) (bool, error) { return true, nil }
