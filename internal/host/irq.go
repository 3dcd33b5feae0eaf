package host

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"strings"
)

// irqOption is the kernel build option that accounts interrupt time separately. Without it, the time is charged to
// whichever process was interrupted, which matters when a benchmark's CPU time is subtracted from the machine's.
const irqOption = "CONFIG_IRQ_TIME_ACCOUNTING"

// maxKernelConfig is the maximum number of bytes to decompress from /proc/config.gz.
const maxKernelConfig = 4 << 20

// irqAccounting reports whether the kernel accounts interrupt time separately from process time. It looks for irqOption
// in /proc/config.gz or, failing that, in /boot/config-RELEASE. known is false if the option cannot be found.
func irqAccounting(root fs.FS) (separate, known bool) {
	if b, err := fs.ReadFile(root, "proc/config.gz"); err == nil {
		z, err := gzip.NewReader(bytes.NewReader(b))
		if err != nil {
			return false, false
		}
		text, err := io.ReadAll(io.LimitReader(z, maxKernelConfig))
		if err != nil {
			return false, false
		}
		return parseIRQOption(text)
	}
	release, err := fs.ReadFile(root, "proc/sys/kernel/osrelease")
	if err != nil {
		return false, false
	}
	text, err := fs.ReadFile(root, "boot/config-"+strings.TrimSpace(string(release)))
	if err != nil {
		return false, false
	}
	return parseIRQOption(text)
}

// parseIRQOption reports whether a kernel configuration enables irqOption. known is false if the option is not mentioned.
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
