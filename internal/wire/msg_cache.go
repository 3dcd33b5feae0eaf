package wire

const (
	typeCachePut   = "cache_put"
	typeCacheGet   = "cache_get"
	typeCacheValue = "cache_value"
	typeCacheOK    = "cache_ok"
)

// CachePut asks the broker to store Value under Key in one of its key-value caches.
type CachePut struct {
	Scope     Scope // Stream is the name of the cache
	Key       string
	Value     []byte
	RequestID *uint64
	// TTLMs is the time to live in milliseconds; nil means no expiry. Unlike other optional fields, a nil
	// TTLMs is encoded as null rather than omitted.
	TTLMs *uint64
}

// CacheGet asks the broker for the value stored under Key.
type CacheGet struct {
	Scope     Scope // Stream is the name of the cache
	Key       string
	RequestID *uint64
}

// CacheValue is the reply to a CacheGet.
type CacheValue struct {
	Scope Scope // Stream is the name of the cache
	Key   string
	// Value is nil if the key does not exist or has expired. Nil is encoded as null. A stored
	// empty value is an empty, non-nil slice.
	Value     []byte
	RequestID *uint64
}

// CacheOK is the reply to a CachePut that has a RequestID. Without a RequestID the reply is OK.
type CacheOK struct {
	RequestID uint64
}

// Type returns "cache_put".
func (CachePut) Type() string { return typeCachePut }

// Type returns "cache_get".
func (CacheGet) Type() string { return typeCacheGet }

// Type returns "cache_value".
func (CacheValue) Type() string { return typeCacheValue }

// Type returns "cache_ok".
func (CacheOK) Type() string { return typeCacheOK }

func (m CachePut) appendFields(dst []byte) []byte {
	dst = appendScopeFields(dst, m.Scope, fieldCache)
	dst = appendTextField(dst, fieldKey, m.Key)
	dst = appendBytesField(dst, fieldValue, m.Value)
	dst = appendOptUintField(dst, fieldRequestID, m.RequestID)
	if m.TTLMs == nil {
		return appendNullField(dst, fieldTTLMs)
	}
	return appendUintField(dst, fieldTTLMs, *m.TTLMs)
}

func (m CacheGet) appendFields(dst []byte) []byte {
	dst = appendScopeFields(dst, m.Scope, fieldCache)
	dst = appendTextField(dst, fieldKey, m.Key)
	return appendOptUintField(dst, fieldRequestID, m.RequestID)
}

func (m CacheValue) appendFields(dst []byte) []byte {
	dst = appendScopeFields(dst, m.Scope, fieldCache)
	dst = appendTextField(dst, fieldKey, m.Key)
	if m.Value == nil {
		dst = appendNullField(dst, fieldValue)
	} else {
		dst = appendBytesField(dst, fieldValue, m.Value)
	}
	return appendOptUintField(dst, fieldRequestID, m.RequestID)
}

func (m CacheOK) appendFields(dst []byte) []byte {
	return appendUintField(dst, fieldRequestID, m.RequestID)
}

func parseCachePut(d *decoder) CachePut {
	return CachePut{
		Scope:     d.scope(fieldCache),
		Key:       d.text(fieldKey),
		Value:     d.bytes(fieldValue),
		RequestID: d.optUint64(fieldRequestID),
		// The protocol requires ttl_ms, with null for no expiry. This parser is lenient and treats a
		// missing field as null.
		TTLMs: d.optUint64(fieldTTLMs),
	}
}

func parseCacheGet(d *decoder) CacheGet {
	return CacheGet{
		Scope:     d.scope(fieldCache),
		Key:       d.text(fieldKey),
		RequestID: d.optUint64(fieldRequestID),
	}
}

func parseCacheValue(d *decoder) CacheValue {
	m := CacheValue{
		Scope:     d.scope(fieldCache),
		Key:       d.text(fieldKey),
		RequestID: d.optUint64(fieldRequestID),
	}
	// The value is required but may be null. For a missing field, d.bytes records the error.
	missing := d.fields[fieldValue].kind == jsonMissing
	if d.has(fieldValue) || missing {
		m.Value = d.bytes(fieldValue)
	}
	return m
}
