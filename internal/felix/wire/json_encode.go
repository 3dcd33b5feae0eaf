package wire

import (
	"encoding/base64"
	"strconv"
	"unicode/utf8"
)

// This file encodes the fields of JSON messages by appending directly to the frame buffer. It avoids
// encoding/json, which would copy the payloads, escape HTML characters and need a map or struct per
// message type.
//
// Each append...Field function writes ,"name":value. The leading comma is always correct, because every
// message begins with the "type" field.

func appendTextField(dst []byte, f field, s string) []byte {
	return appendString(appendFieldName(dst, f), s)
}

func appendUintField(dst []byte, f field, v uint64) []byte {
	return appendUint(appendFieldName(dst, f), v)
}

// appendOptUintField appends nothing if v is nil.
func appendOptUintField(dst []byte, f field, v *uint64) []byte {
	if v == nil {
		return dst
	}
	return appendUintField(dst, f, *v)
}

// appendOptCountField appends nothing if n is 0.
func appendOptCountField(dst []byte, f field, n uint64) []byte {
	if n == 0 {
		return dst
	}
	return appendUintField(dst, f, n)
}

// appendOptTextField appends nothing if s is empty.
func appendOptTextField(dst []byte, f field, s string) []byte {
	if s == "" {
		return dst
	}
	return appendTextField(dst, f, s)
}

// appendOptBoolField appends nothing if v is false.
func appendOptBoolField(dst []byte, f field, v bool) []byte {
	if !v {
		return dst
	}
	return append(appendFieldName(dst, f), "true"...)
}

func appendNullField(dst []byte, f field) []byte {
	return append(appendFieldName(dst, f), "null"...)
}

func appendBytesField(dst []byte, f field, b []byte) []byte {
	return appendBytes(appendFieldName(dst, f), b)
}

func appendBytesListField(dst []byte, f field, list [][]byte) []byte {
	dst = append(appendFieldName(dst, f), '[')
	for i, b := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendBytes(dst, b)
	}
	return append(dst, ']')
}

// appendScopeFields appends the tenant, namespace and stream of s. streamField is the field for s.Stream:
// fieldStream or, in cache messages, fieldCache.
func appendScopeFields(dst []byte, s Scope, streamField field) []byte {
	dst = appendTextField(dst, fieldTenantID, s.Tenant)
	dst = appendTextField(dst, fieldNamespace, s.Namespace)
	return appendTextField(dst, streamField, s.Stream)
}

func appendFieldName(dst []byte, f field) []byte {
	dst = append(dst, ',', '"')
	dst = append(dst, fieldNames[f]...)
	return append(dst, '"', ':')
}

func appendUint(dst []byte, v uint64) []byte { return strconv.AppendUint(dst, v, 10) }

// appendBytes appends b as a string of standard base64 with padding. Base64 needs no escapes.
func appendBytes(dst, b []byte) []byte {
	dst = append(dst, '"')
	dst = base64.StdEncoding.AppendEncode(dst, b)
	return append(dst, '"')
}

// appendString appends s as a JSON string. It escapes only what RFC 8259 section 7 requires. Bytes
// that are not UTF-8 become U+FFFD.
func appendString(dst []byte, s string) []byte {
	dst = append(dst, '"')
	flushed := 0 // s[:flushed] has been appended; bytes that need no escape are copied in runs
	for i := 0; i < len(s); {
		switch c := s[i]; {
		case c >= utf8.RuneSelf: // not ASCII
			r, size := utf8.DecodeRuneInString(s[i:])
			if r == utf8.RuneError && size == 1 { // not UTF-8
				dst = append(dst, s[flushed:i]...)
				dst = append(dst, "\uFFFD"...)
				flushed = i + 1
			}
			i += size
		case c < ' ' || c == '"' || c == '\\':
			dst = append(dst, s[flushed:i]...)
			dst = appendEscape(dst, c)
			i++
			flushed = i
		default:
			i++
		}
	}
	dst = append(dst, s[flushed:]...)
	return append(dst, '"')
}

// appendEscape appends the escape sequence for c, which is a quote, a backslash or a control character.
func appendEscape(dst []byte, c byte) []byte {
	switch c {
	case '"', '\\':
		return append(dst, '\\', c)
	case '\b':
		return append(dst, `\b`...)
	case '\f':
		return append(dst, `\f`...)
	case '\n':
		return append(dst, `\n`...)
	case '\r':
		return append(dst, `\r`...)
	case '\t':
		return append(dst, `\t`...)
	}
	const hexDigits = "0123456789abcdef"
	dst = append(dst, `\u00`...)
	return append(dst, hexDigits[c>>4], hexDigits[c&0xF])
}
