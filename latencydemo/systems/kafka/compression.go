package kafka

import (
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"felix/latencydemo/driver"
)

// parseCodec returns the producers' codec. The setting compression_level has the scale of Java's key for that codec.
func parseCodec(t *driver.Trial) (kgo.CompressionCodec, error) {
	name := t.Set[setCompression]
	codec := map[string]kgo.CompressionCodec{
		none: kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}[name]
	if t.Set[setLevel] == auto {
		return codec, nil
	}
	scale, hasLevels := levelScales[name]
	if !hasLevels {
		return codec, fmt.Errorf("%s needs %s=gzip, lz4 or zstd", setLevel, setCompression)
	}
	level, err := strconv.Atoi(t.Set[setLevel])
	if err != nil || level < scale.least || level > scale.most {
		return codec, badValue(t, setLevel, nil, fmt.Sprintf("auto, or %d to %d for %s", scale.least, scale.most, name))
	}
	return codec.WithLevel(scale.ofLibrary(level)), nil
}

var levelScales = map[string]struct {
	least, most int
	ofLibrary   func(level int) int
}{
	"gzip": {1, 9, func(level int) int { return level }},
	"lz4":  {1, 17, lz4Level},
	"zstd": {-1 << 17, 22, zstdLevel},
}

// lz4Level returns one of the library's nine levels, which are powers of two. Java's default stands for the fast compressor.
func lz4Level(level int) int {
	const javasDefault, fast, first, levels = 9, 0, 1 << 9, 9
	if level == javasDefault {
		return fast
	}
	return first << (min(level, levels) - 1)
}

// zstdLevel returns the nearest of the library's four levels.
func zstdLevel(level int) int {
	const fastest, usual, better, best = 1, 2, 3, 4
	switch {
	case level < 3:
		return fastest
	case level < 6:
		return usual
	case level < 10:
		return better
	}
	return best
}
