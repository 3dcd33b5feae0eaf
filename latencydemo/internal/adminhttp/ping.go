package adminhttp

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"time"
)

// Ping times "OPTIONS *", which is HTTP's request that does nothing (RFC 9110, 9.3.7). A refusal serves as well. The time is without
// that for connecting.
func (c *Client) Ping(ctx context.Context, address *url.URL) (time.Duration, error) {
	const longestRefusal = 4 << 10
	began := time.Now()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { began = time.Now() }})
	request := &http.Request{Method: http.MethodOptions, URL: &url.URL{Scheme: address.Scheme, Host: address.Host, Opaque: "*"}, Header: http.Header{}}
	response, err := c.http.Transport.RoundTrip(request.WithContext(ctx))
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	took := time.Since(began)
	size, err := io.Copy(io.Discard, io.LimitReader(response.Body, longestRefusal))
	if response.StatusCode == http.StatusOK && size > 0 {
		return 0, errors.New("the server makes a page for every request")
	}
	return took, err
}
