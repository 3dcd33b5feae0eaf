package transport

import (
	"log/slog"
	"sync"
)

// warned is the set of warnings already logged, so that, for example, eight connections with the same
// undersized buffer produce one warning. The set stays small, because the messages depend only on
// settings and kernel limits.
var warned sync.Map

// warnOnce logs text as a warning, unless this process has already logged the same text.
func warnOnce(logger *slog.Logger, text string) {
	if _, alreadyLogged := warned.LoadOrStore(text, true); !alreadyLogged {
		logger.Warn(text)
	}
}
