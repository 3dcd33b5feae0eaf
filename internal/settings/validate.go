package settings

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// The check methods in this file validate a single value, whether it came from text, YAML or JSON.
// Each returns the value unchanged if it is valid, so that a parser can end with a call to one.

// checkNumber returns n if it is within the bounds of the setting.
func (k *Key) checkNumber(n int64) (any, error) {
	if n == 0 && k.zeroAllowed {
		return n, nil
	}
	if n < k.min && k.zeroAllowed {
		return nil, fmt.Errorf("%s: want 0 or at least %s", k.format(n), k.format(k.min))
	}
	if n < k.min {
		return nil, fmt.Errorf("%s: want at least %s", k.format(n), k.format(k.min))
	}
	if n > k.max {
		return nil, fmt.Errorf("%s: want at most %s", k.format(n), k.format(k.max))
	}
	if reflect.Zero(k.goType).OverflowInt(n) { // an int may have only 32 bits
		return nil, fmt.Errorf("%s: too large for this machine", k.format(n))
	}
	return n, nil
}

// format returns n with its unit, for errors.
func (k *Key) format(n int64) string {
	digits := strconv.FormatInt(n, 10)
	if k.Unit == "" {
		return digits
	}
	if k.isSize() && n >= 0 {
		if size := FormatSize(n); size != digits {
			return size // has a unit, such as 64KiB
		}
		return digits + " B"
	}
	return digits + " " + k.Unit
}

// checkString returns s if it satisfies the setting's choices and address format, if any.
func (k *Key) checkString(s string) (any, error) {
	if len(k.Choices) > 0 && !slices.Contains(k.Choices, s) {
		message := fmt.Sprintf("%q: want one of %s", s, strings.Join(k.Choices, ", "))
		if suggestion := Nearest(s, k.Choices); suggestion != "" {
			message += " (nearest: " + suggestion + ")"
		}
		return nil, errors.New(message)
	}
	if k.form == formAddress || k.form == formLoopback {
		return k.checkAddress(s)
	}
	return s, nil
}

// checkAddress returns s if it is a host:port on which the setting may listen.
func (k *Key) checkAddress(s string) (any, error) {
	const maxPort = 65535
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		return nil, fmt.Errorf("%q: want host:port, as 127.0.0.1:5000", s)
	}
	if n, err := parseInt(port); err != nil || n < 0 || n > maxPort {
		return nil, fmt.Errorf("%q: want a port of 0 (any free one) to 65535", s)
	}
	// The broker's admin pages have no authentication, so no setting may expose them to the network.
	// Users who need remote access can put a proxy or a tunnel in front.
	if k.form == formLoopback && !isLoopback(host) {
		return nil, fmt.Errorf("%q: want a loopback address, as 127.0.0.1:8080, "+
			"because the admin pages have no authentication", s)
	}
	return s, nil
}

func isLoopback(host string) bool {
	if host == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback()
}

// checkList validates a list of tenant/namespace/name entries. The only list settings are the names
// of streams and caches.
func (k *Key) checkList(list []string) (any, error) {
	seen := map[string]bool{}
	for _, name := range list {
		parts := strings.Split(name, "/")
		if len(parts) != 3 || slices.Contains(parts, "") {
			return nil, fmt.Errorf("%q: want tenant/namespace/name, as t1/default/latency", name)
		}
		if seen[name] {
			return nil, fmt.Errorf("%q is given twice", name)
		}
		seen[name] = true
	}
	return list, nil
}

// checkMap validates a map from tenant to public-key file. That is the only map setting, auth_jwks.
func (k *Key) checkMap(files map[string]string) (any, error) {
	for _, tenant := range slices.Sorted(maps.Keys(files)) {
		if tenant == "" || files[tenant] == "" {
			return nil, fmt.Errorf("%q: want a tenant and a file", tenant+":"+files[tenant])
		}
	}
	return files, nil
}
