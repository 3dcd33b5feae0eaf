package foreign

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// This file translates the names, units and values in which librdkafka differs from Java's clients.

// synonyms is the rule for a key with two names. use always gets Java's, which the driver knows.
func synonyms(java, librdkafka string, use action) rule {
	return rule{java + " " + librdkafka, func(f *File, _, value string) (string, error) { return use(f, java, value) }}
}

func namesCodec(key string) bool { return key == "compression.type" || key == "compression.codec" }

// levelOfAnyCodec takes librdkafka's one key for the levels of all codecs.
func levelOfAnyCodec(f *File, key, value string) (string, error) {
	level := except("-1", asAlways, atLeast(1, setting("compression_level")))
	switch strings.ToLower(f.values["compression.type"]) {
	case "gzip":
		return level(f, key, value)
	case "lz4", "zstd": // their libraries take 0 for the default
		return except("0", asAlways, level)(f, key, value)
	}
	return "unused: the codec has no levels", nil
}

// kibibytes takes a number of KiB for a setting in bytes.
func kibibytes(name string) action {
	return func(f *File, key, value string) (string, error) {
		n, err := strconv.ParseInt(value, 10, 32)
		if err != nil || n < 1 {
			return "", fmt.Errorf("the bench can honour only a whole number from 1 to %d", math.MaxInt32)
		}
		return setting(name)(f, key, strconv.FormatInt(n<<10, 10))
	}
}

var decimalFraction = regexp.MustCompile(`^\d+\.\d+$`)

// fractional is like number, but also takes a value such as 0.5.
func fractional(f *File, key, value string) (string, error) {
	if decimalFraction.MatchString(value) {
		return setting("")(f, key, value)
	}
	return number(f, key, value)
}
