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
	"unicode/utf8"
)

// parseText parses and validates the value of setting k, as written in an environment variable, a flag or a default tag.
// Commas separate the items of lists and maps.
//
// The result is a string, int64, bool, []string or map[string]string, as it is for values from YAML and JSON. Lists and
// maps are never nil, so that they are encoded in JSON as [] and {}.
func (k *Key) parseText(s string) (any, error) {
	if !utf8.ValidString(s) { // settings are also written as JSON, which cannot represent invalid UTF-8
		return nil, fmt.Errorf("%q: want UTF-8", s)
	}
	switch {
	case k.isInt():
		return k.parseNumber(s)
	case k.isBool():
		b, err := strconv.ParseBool(s)
		if err != nil || s != strconv.FormatBool(b) {
			return nil, fmt.Errorf("%q: want true or false", s)
		}
		return b, nil
	case k.isList():
		return k.checkList(splitList(s))
	case k.isMap():
		files := map[string]string{} // tenant -> file
		for _, item := range splitList(s) {
			tenant, file, ok := strings.Cut(item, ":")
			if !ok {
				return nil, fmt.Errorf("%q: want tenant:file, separated by commas", item)
			}
			if _, duplicate := files[tenant]; duplicate {
				return nil, fmt.Errorf("%q is given twice", tenant)
			}
			files[tenant] = file
		}
		return k.checkMap(files)
	}
	return k.checkString(s)
}

func (k *Key) isList() bool { return k.goType.Kind() == reflect.Slice }
func (k *Key) isMap() bool  { return k.goType.Kind() == reflect.Map }
func (k *Key) isInt() bool  { return k.goType.Kind() == reflect.Int || k.goType.Kind() == reflect.Int64 }
func (k *Key) isBool() bool { return k.goType.Kind() == reflect.Bool }

func splitList(s string) []string {
	if strings.TrimSpace(s) == "" {
		return []string{}
	}
	parts := strings.Split(s, ",")
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return parts
}

func (k *Key) parseNumber(s string) (any, error) {
	if k.Unit == "bytes" {
		n, err := ParseSize(s) // allows 64KiB too
		if err != nil {
			return nil, err
		}
		return k.checkNumber(n)
	}
	n, err := parseInt(s)
	if err != nil {
		if k.Unit != "" {
			err = fmt.Errorf("%w of %s", err, unitName(k.Unit)) // "... is not a whole number of milliseconds"
		}
		return nil, err
	}
	return k.checkNumber(n)
}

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
	if k.Unit == "bytes" && n >= 0 {
		if size := FormatSize(n); size != digits {
			return size // has a unit, such as 64KiB
		}
		return digits + " B"
	}
	return digits + " " + k.Unit
}

func unitName(unit string) string {
	switch unit {
	case "ms":
		return "milliseconds"
	case "us":
		return "microseconds"
	}
	return unit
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
	if k.form == "address" || k.form == "loopback" {
		return k.checkAddress(s)
	}
	return s, nil
}

func (k *Key) checkAddress(s string) (any, error) {
	const maxPort = 65535
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		return nil, fmt.Errorf("%q: want host:port, as 127.0.0.1:5000", s)
	}
	if n, err := parseInt(port); err != nil || n < 0 || n > maxPort {
		return nil, fmt.Errorf("%q: want a port of 0 (any free one) to 65535", s)
	}
	if k.form == "loopback" && host != "localhost" {
		// The broker's admin pages have no authentication, so no setting may expose them to the network. Users who need
		// remote access can put a proxy or a tunnel in front.
		if ip, err := netip.ParseAddr(host); err != nil || !ip.IsLoopback() {
			return nil, fmt.Errorf("%q: want a loopback address, as 127.0.0.1:8080, because the admin pages have no authentication", s)
		}
	}
	return s, nil
}

// checkList validates a list of tenant/namespace/name entries. The only list settings are the names of streams and caches.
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

// errorAt turns the validation error err into an *Error for setting k. where says where the user gave the value. For a
// secret setting, err is replaced with a generic message, because err may quote the value.
func (k *Key) errorAt(where string, err error) error {
	if k.Secret {
		err = errors.New("invalid value")
	}
	return &Error{
		Where: where,
		What:  fmt.Sprintf("%s: %v", k.Name, err),
		Hint:  fmt.Sprintf("%s means: %s", k.Name, k.Help),
	}
}
