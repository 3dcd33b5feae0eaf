// Package adminhttp is the HTTP client for all pages of a server: its admin interface, its metrics and its profiles.
package adminhttp

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// Client keeps its connection until Close. It is for one goroutine at a time.
type Client struct {
	http       http.Client
	transports *transports
}

// New returns a client. trust says how the clients of the load verify the server and which certificate they show, and may be nil.
func New(trust *tls.Config) *Client {
	t := newTransports(trust)
	return &Client{http.Client{Transport: t, CheckRedirect: withinHost}, t}
}

// withinTLS follows a redirect unless it leaves TLS. Another host gets neither the credentials nor the query of the first address.
func withinTLS(next *http.Request, before []*http.Request) error {
	const most = 9
	if leavesTLS := before[len(before)-1].URL.Scheme == "https" && next.URL.Scheme != "https"; leavesTLS || len(before) > most {
		return http.ErrUseLastResponse
	}
	next.Header.Del("Referer")
	return nil
}

// withinHost also refuses another host, whose figures would not be those of the node.
func withinHost(next *http.Request, before []*http.Request) error {
	const most = 3
	if next.URL.Host != before[0].URL.Host || len(before) > most {
		return http.ErrUseLastResponse
	}
	return withinTLS(next, before)
}

// Close ends the connection. The next request opens another.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// ErrTooLarge is the error for a page beyond the size that the caller allows.
var ErrTooLarge = errors.New("the page is too large")

// StatusError is an answer other than 200.
type StatusError struct {
	Code   int
	Reason string // the start of the body, which may quote the request
}

func (e *StatusError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("HTTP status %d %s", e.Code, http.StatusText(e.Code)))
}

// Status returns the code of the StatusError in err, or 0.
func Status(err error) int {
	if status, ok := errors.AsType[*StatusError](err); ok {
		return status.Code
	}
	return 0
}

// RefusesLogin reports whether err says that a page wants credentials, or other ones.
func RefusesLogin(err error) bool {
	return Status(err) == http.StatusUnauthorized || Status(err) == http.StatusForbidden
}

// Get replaces content with the page at an address, whose credentials it uses. accept is the media type to ask for. No error holds the
// path, the query or the credentials of the address.
func (c *Client) Get(ctx context.Context, address *url.URL, accept string, maxBytes int64, content *bytes.Buffer) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return withoutURL(err)
	}
	request.Header.Set("Accept", accept)
	response, err := c.http.Do(request)
	if err != nil {
		return withoutURL(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		const reasonBytes = 80
		start, _ := io.ReadAll(io.LimitReader(response.Body, reasonBytes)) // the status says enough
		reason, _, _ := strings.Cut(string(start), "\n")
		return &StatusError{response.StatusCode, reason}
	}
	if response.ContentLength > maxBytes {
		return ErrTooLarge
	}
	content.Reset()
	size, err := content.ReadFrom(io.LimitReader(response.Body, maxBytes+1))
	if size > maxBytes {
		return ErrTooLarge
	}
	return err
}

// Once gets a page that is seldom asked for, even if it has moved to another host, and leaves no connection behind.
func Once(ctx context.Context, address *url.URL, accept string, c *Client) ([]byte, error) {
	const maxBytes = 64 << 20
	client := *c
	client.http.CheckRedirect = withinTLS
	defer client.Close()
	var content bytes.Buffer
	err := client.Get(ctx, address, accept, maxBytes, &content)
	return content.Bytes(), err
}

// JSON is Once for a page that it decodes.
func JSON[T any](ctx context.Context, address *url.URL, c *Client) (*T, error) {
	content, err := Once(ctx, address, "application/json", c)
	if err != nil {
		return nil, err
	}
	var page T
	if err := json.Unmarshal(content, &page); err != nil {
		return nil, fmt.Errorf("the page is not the expected JSON: %w", err)
	}
	return &page, nil
}

// Root returns the address of an HTTP interface, given either that or the address of one of the named pages below it.
func Root(given *url.URL, pages ...string) *url.URL {
	root := *given
	root.Fragment, root.RawFragment = "", "" // as in an address from the browser
	for _, page := range pages {
		if above, found := strings.CutSuffix(strings.TrimRight(given.Path, "/"), "/"+page); found {
			root.Path, root.RawPath = above, strings.TrimSuffix(strings.TrimRight(given.RawPath, "/"), "/"+page)
		}
	}
	return &root
}

func withoutURL(err error) error {
	if failure, ok := errors.AsType[*url.Error](err); ok {
		return failure.Err
	}
	return err
}
