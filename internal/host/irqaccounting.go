package host

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"strings"
)

// irqOption is the kernel build option that accounts interrupt time separately. Without it, the time
// is charged to whichever process was interrupted, which matters when a benchmark's CPU time is
// subtracted from the machine's.
const irqOption = "CONFIG_IRQ_TIME_ACCOUNTING"

// irqAccounting reports whether the kernel accounts interrupt time separately from process time.
// known is false if the kernel's configuration is unreadable or does not mention irqOption.
func irqAccounting(root fs.FS) (separate, known bool) {
	config, err := readKernelConfig(root)
	if err != nil {
		return false, false // normal in a container, which usually has no /boot
	}
	return parseIRQOption(config)
}

// readKernelConfig returns the options with which the running kernel was built, from /proc/config.gz
// or, if that cannot be read, from /boot/config-RELEASE.
func readKernelConfig(root fs.FS) ([]byte, error) {
	if compressed, err := fs.ReadFile(root, "proc/config.gz"); err == nil {
		return decompressConfig(compressed)
	}
	release, err := fs.ReadFile(root, "proc/sys/kernel/osrelease")
	if err != nil {
		return nil, err
	}
	return fs.ReadFile(root, "boot/config-"+strings.TrimSpace(string(release)))
}

// decompressConfig unpacks the first 4 MiB of a gzipped configuration.
func decompressConfig(compressed []byte) ([]byte, error) {
	const maxBytes = 4 << 20
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(r, maxBytes))
}

// parseIRQOption reports whether a kernel configuration enables irqOption. known is false if the
// option is not mentioned.
func parseIRQOption(config []byte) (set, known bool) {
	for line := range bytes.Lines(config) {
		switch string(bytes.TrimSpace(line)) {
		case irqOption + "=y":
			return true, true
		case "# " + irqOption + " is not set":
			return false, true
		}
	}
	return false, false
}
