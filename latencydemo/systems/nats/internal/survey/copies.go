package survey

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/small/phrase"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// wiring tells where the messages of a stream come from.
type wiring struct {
	Config struct {
		Name     string
		Subjects []string
		Mirror   *jetstream.StreamSource
		Sources  []*jetstream.StreamSource
	}
}

// wirings lists all streams of the account. A stream does not tell who copies it, and the consumers of those are hidden.
func (q *inquiry) wirings(ctx context.Context) ([]wiring, error) {
	return askList[wiring](ctx, q, "STREAM.LIST", question{})
}

// takenFrom returns what a source, which may be nil, takes from a stream.
func takenFrom(source *jetstream.StreamSource, origin string) (taken []jetstream.SubjectTransformConfig) {
	if source == nil || source.Name != origin || source.External != nil {
		return nil
	}
	for _, t := range source.SubjectTransforms {
		taken = append(taken, jetstream.SubjectTransformConfig{Source: cmp.Or(t.Source, natsserver.AnyTokens), Destination: t.Destination})
	}
	if taken == nil {
		taken = []jetstream.SubjectTransformConfig{{Source: cmp.Or(source.FilterSubject, natsserver.AnyTokens)}}
	}
	return taken
}

// copies reports whether the stream is a mirror of another, or has it as a source.
func (w *wiring) copies(origin string) bool {
	takes := func(source *jetstream.StreamSource) bool { return takenFrom(source, origin) != nil }
	return takes(w.Config.Mirror) || slices.ContainsFunc(w.Config.Sources, takes)
}

// route is one way in which the messages of one stream of the load get into a stream of JetStream.
type route struct {
	index  int     // in driver.Server.Streams
	share  float64 // the mean number of them for each message of the publishers
	filter string  // matches their subjects
	vague  bool    // the load need not be spread evenly over those, as after a transform

	subjectBytes, headerBytes int // at most
	headersOnly               bool
}

// receives returns the routes on which the stream gets what comes to origin on r.
func (w *wiring) receives(origin *jetstream.StreamConfig, r route) (routes []route) {
	for _, source := range append(slices.Clip(w.Config.Sources), w.Config.Mirror) {
		for _, taken := range takenFrom(source, origin.Name) {
			if copied := r.transformed(taken); copied.filter != "" {
				if source != w.Config.Mirror {
					copied.headerBytes += sourceHeaderBytes(source) + r.subjectBytes
				}
				routes = append(routes, copied)
			}
		}
	}
	if again := origin.RePublish; again != nil {
		const headers = len("NATS/1.0\r\nNats-Stream: \r\nNats-Subject: \r\nNats-Sequence: \r\nNats-Time-Stamp: "+time.RFC3339Nano+
			"\r\nNats-Last-Sequence: \r\n\r\n") + 2*sequenceDigits
		published := r.transformed(jetstream.SubjectTransformConfig{Source: again.Source, Destination: again.Destination})
		published.headerBytes += headers + len(origin.Name) + r.subjectBytes
		if again.HeadersOnly {
			published.headersOnly, published.headerBytes = true, published.headerBytes+len("Nats-Msg-Size: 67108864\r\n")
		}
		for _, subject := range w.Config.Subjects {
			stored := published
			if stored.filter = natsserver.Overlap(subject, published.filter); stored.filter != "" {
				routes = append(routes, stored)
			}
		}
	}
	return routes
}

// sequenceDigits are enough for a million messages a second over three years.
const sequenceDigits = 14

// sourceHeaderBytes returns at most what a stream adds to a message from a source, besides its former subject.
func sourceHeaderBytes(source *jetstream.StreamSource) int {
	const header = len("NATS/1.0\r\nNats-Stream-Source: :C=CONSUMER  > >  IDENTITY\r\n\r\n") + sequenceDigits
	bytes := header + len(source.Name) + len(source.FilterSubject)
	for _, t := range source.SubjectTransforms {
		bytes += len(t.Source) + len(t.Destination) + len("\f>\f>")
	}
	return bytes
}

var (
	// placeholder matches a token that a transform fills in, as {{wildcard(1)}} or $1.
	placeholder = regexp.MustCompile(`\{\{[^}]*\}\}|\$\d+`)
	// copying matches one that stands for a wildcard of the source, and holds its number.
	copying = regexp.MustCompile(`(?i)^(?:\$|\{\{\s*wildcard\s*\(\s*)(\d+)(?:\s*\)\s*\}\})?$`)
	// splitting matches the first one that can become several tokens, and all that follows.
	splitting = regexp.MustCompile(`(?i)\{\{\s*(split|slice).*`)
)

// transformed returns what t makes of r. Its filter is "" if t applies to none of its subjects.
func (r route) transformed(t jetstream.SubjectTransformConfig) route {
	r.filter = natsserver.Overlap(r.filter, cmp.Or(t.Source, natsserver.AnyTokens))
	if r.filter == "" || t.Destination == "" || t.Destination == t.Source {
		return r
	}
	var matched []string // by the wildcards of the source
	tokens := strings.Split(r.filter, ".")
	destination := splitting.ReplaceAllString(t.Destination, "{{}}")
	for i, token := range strings.Split(cmp.Or(t.Source, natsserver.AnyTokens), ".") {
		if token == natsserver.AnyToken {
			matched = append(matched, tokens[i])
		} else if head, takesRest := strings.CutSuffix(destination, natsserver.AnyTokens); takesRest && token == natsserver.AnyTokens {
			destination = head + strings.Join(tokens[i:], ".")
		}
	}
	r.filter, r.vague = placeholder.ReplaceAllStringFunc(destination, func(p string) string {
		if number := copying.FindStringSubmatch(p); number != nil {
			if n, _ := strconv.Atoi(number[1]); 0 < n && n <= len(matched) {
				return matched[n-1]
			}
		}
		return phrase.Either(p == "{{}}", natsserver.AnyTokens, natsserver.AnyToken)
	}), true
	filledIn := len(placeholder.FindAllString(t.Destination, -1)) + strings.Count(t.Destination, natsserver.AnyTokens)
	if splitting.MatchString(t.Destination) {
		filledIn *= 2 // a dot may follow each character
	}
	r.subjectBytes = len(t.Destination) + filledIn*r.subjectBytes
	return r
}

// storedBytes returns at most what a store counts for a message with so large a payload.
func (r route) storedBytes(storage jetstream.StorageType, payload int) int64 {
	if r.headersOnly {
		payload = 0
	}
	if r.headerBytes > 0 {
		payload += r.headerBytes + lengthOfHeaders
	}
	return int64(r.subjectBytes+payload) + recordBytes(storage)
}
