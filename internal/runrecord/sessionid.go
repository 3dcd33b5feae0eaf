package runrecord

import (
	"strings"
	"time"

	"github.com/google/uuid"
)

// NewSessionID returns a new UUIDv7. The ids sort by creation time.
func NewSessionID() string { return uuid.Must(uuid.NewV7()).String() }

// shortIDLen is the number of trailing digits in a short id. The trailing digits of a UUIDv7 are random, whereas the leading
// digits are a time stamp that all sessions started within about a minute share.
const shortIDLen = 8

// ShortID returns the last 8 digits of a session id. FindSession accepts it in place of the whole id.
func ShortID(id string) string { return id[max(0, len(id)-shortIDLen):] }

// dirTimeLayout formats the UTC start time in the name of a session's directory.
const dirTimeLayout = "20060102T150405Z"

// SessionDirName returns the name of a new session's directory: <UTC time>-<name>-<short id>. The name
// is the grid's name, or "single". Characters that are unsafe in a file name become "-".
func SessionDirName(startedAt time.Time, name, id string) string {
	timestamp := startedAt.UTC().Format(dirTimeLayout)
	safeName := strings.Map(fileNameRune, name)
	return timestamp + "-" + safeName + "-" + ShortID(id)
}

// fileNameRune returns r if it is safe in a file name, and '-' otherwise.
func fileNameRune(r rune) rune {
	switch {
	case 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', '0' <= r && r <= '9', r == '_':
		return r
	default:
		return '-'
	}
}
