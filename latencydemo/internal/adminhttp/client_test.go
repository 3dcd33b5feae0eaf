package adminhttp_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/internal/adminhttp"
)

func parse(t *testing.T, address string) *url.URL {
	t.Helper()
	u, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

func TestTrustAndHints(t *testing.T) {
	pages := http.NewServeMux()
	plain, secure := httptest.NewServer(pages), httptest.NewUnstartedServer(pages)
	defer plain.Close()
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS() // for 127.0.0.1 and example.com
	defer secure.Close()
	pages.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "the page") })
	pages.HandleFunc("/locked", func(w http.ResponseWriter, r *http.Request) { http.Error(w, r.URL.String(), http.StatusUnauthorized) })
	pages.Handle("/moved", http.RedirectHandler("/", http.StatusFound))
	pages.Handle("/away", http.RedirectHandler(plain.URL, http.StatusFound))

	authority := x509.NewCertPool()
	authority.AddCert(secure.Certificate())
	pinned := func(verdict error) *tls.Config {
		return &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(tls.ConnectionState) error { return verdict }}
	}
	byOtherName := strings.Replace(secure.URL, "127.0.0.1", "localhost", 1)
	for name, tt := range map[string]struct {
		address string
		trust   *tls.Config
		want    string // how the page or the hint begins
	}{
		"authority":            {secure.URL, &tls.Config{RootCAs: authority}, "the page"},
		"pin":                  {byOtherName, pinned(nil), "the page"},
		"server's name":        {byOtherName, &tls.Config{RootCAs: authority, ServerName: "example.com"}, "the page"},
		"name of its own":      {secure.URL, &tls.Config{RootCAs: authority, ServerName: "broker.test"}, "the page"},
		"redirect":             {secure.URL + "/moved", pinned(nil), "the page"},
		"redirect to another":  {secure.URL + "/away", pinned(nil), "another port"},
		"no trust":             {secure.URL, nil, "trust the page's"},
		"wrong pin":            {secure.URL, pinned(errors.New("it differs")), "trust the page's"},
		"wrong authority":      {secure.URL, &tls.Config{RootCAs: x509.NewCertPool()}, "trust the page's"},
		"wrong name":           {byOtherName, &tls.Config{RootCAs: authority, ServerName: "broker.test"}, "use a name"},
		"TLS to a plain port":  {"https://" + plain.Listener.Addr().String(), nil, "this port has no TLS"},
		"plain to a TLS port":  {"http://" + secure.Listener.Addr().String(), nil, "if this port has TLS"},
		"login":                {plain.URL + "/locked?token=s3cret", nil, "name a user"},
		"page that is missing": {plain.URL + "/s3cret", nil, "another port"},
	} {
		address := parse(t, tt.address)
		content, err := adminhttp.Once(t.Context(), address, "*/*", adminhttp.New(tt.trust))
		got := string(content)
		if err != nil {
			got = adminhttp.Hint(address, err, "another port")
		}
		if !strings.HasPrefix(got, tt.want) || strings.Contains(fmt.Sprint(err), "s3cret") {
			t.Errorf("%s: got %q and %v, want %q and no secret", name, got, err, tt.want)
		}
	}
}

func TestRedirectToAnotherHostCarriesNoSecret(t *testing.T) {
	moved := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "the page", r.Header.Get("Authorization"), r.Referer(), r.URL.RawQuery)
	}))
	defer moved.Close()
	first := httptest.NewServer(http.RedirectHandler(moved.URL, http.StatusFound))
	defer first.Close()
	address := parse(t, "http://user:s3cret@"+first.Listener.Addr().String()+"/?token=s3cret")
	content, err := adminhttp.Once(t.Context(), address, "*/*", adminhttp.New(nil))
	if diff := cmp.Diff("the page", string(content)); diff != "" {
		t.Errorf("error %v (-want +got):\n%s", err, diff)
	}
}

func TestRoot(t *testing.T) {
	for given, want := range map[string]string{
		"http://h":                  "http://h",
		"http://u:p@h/varz":         "http://u:p@h",
		"http://h/a%2Fb/varz/?k=v":  "http://h/a%2Fb?k=v",
		"http://h/myvarz":           "http://h/myvarz",
		"http://h/varz/one":         "http://h/varz/one",
		"http://h/mq/api/nodes#top": "http://h/mq",
	} {
		if diff := cmp.Diff(want, adminhttp.Root(parse(t, given), "varz", "api/nodes").String()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", given, diff)
		}
	}
}
