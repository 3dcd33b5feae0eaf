package session

import (
	"context"
	"os"
	"path/filepath"
)

// WithSystems returns the path of the variant of latencydemo, the benchmark program, that includes the clients of
// third-party messaging systems (NATS, MQTT and Redis). For example, ".bin/latencydemo" gives ".bin/systems/latencydemo".
func WithSystems(benchPath string) string {
	return filepath.Join(filepath.Dir(benchPath), "systems", BenchFile)
}

// BuildSystems builds .bin/systems/latencydemo in the checkout that contains the working directory, and returns the path of
// the binary. Outside a checkout it returns "" and no error. The first build takes about a minute; later calls hit the Go
// build cache.
func BuildSystems(ctx context.Context, say func(string)) (file string, err error) {
	root, err := checkoutRoot(ctx)
	if err != nil {
		return "", nil // not in a checkout: the caller looks next to its own executable instead
	}
	file = WithSystems(filepath.Join(root, ".bin", BenchFile))
	if !isExecutable(file) {
		say("building the clients of other systems: once, in about a minute")
	}
	dir := filepath.Dir(file)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	return file, Source{Systems: true}.buildCheckout(ctx, "", dir, say, []string{BenchFile})
}
