package redis

import (
	"strings"

	"felix/latencydemo/driver"
)

func spreadOf(t *driver.Trial) driver.Spread { return t.Spread('.') }

var globEscaper = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`)

// patternOf returns the pattern for the channels over which a stream is spread. The name of the stream stays literal.
func patternOf(spread driver.Spread, stream string) string {
	return spread.Filter(globEscaper.Replace(stream), "*")
}
