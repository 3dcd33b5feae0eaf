package runrecord

// Build identifies the measured binary.
type Build struct {
	Commit       *string `json:"commit"`        // the git commit of the sources
	Dirty        *bool   `json:"dirty"`         // built with uncommitted changes
	TreeDigest   *string `json:"tree_digest"`   // git tree id of the sources, including such changes
	BenchDigest  *string `json:"bench_digest"`  // SHA-256 of the packages that do the measuring
	BinarySHA256 *string `json:"binary_sha256"` // SHA-256 of the binary
	// CodeSHA256 is the SHA-256 of the binary built without its commit and digests, so identical code gives identical
	// hashes. Only matrix ab sets the field, for the arms that it builds itself.
	CodeSHA256 *string `json:"code_sha256,omitempty"`
	Source     string  `json:"source"`    // origin of Commit: ldflags | stamp | git | none
	Go         string  `json:"go"`        // version of Go
	QuicGo     *string `json:"quic_go"`   // version of quic-go
	Race       bool    `json:"race"`      // built with the race detector
	Optimized  bool    `json:"optimized"` // built with the compiler's optimisations
	PGO        bool    `json:"pgo"`       // optimised with a CPU profile; false in older records, which lack the field
	Coverage   bool    `json:"coverage"`  // built with coverage counters
}

// DistortingFlags returns the compiler options of b that distort measurements: "race", "coverage" and "unoptimized".
func (b *Build) DistortingFlags() (options []string) {
	if b.Race {
		options = append(options, "race")
	}
	if b.Coverage {
		options = append(options, "coverage")
	}
	if !b.Optimized {
		options = append(options, "unoptimized")
	}
	return options
}
