package broker

import (
	"felix/broker/internal/cache"
	"felix/broker/internal/shares"
)

// The ceilings are the most memory that each part of a broker can hold under a given Config.

// IngressBytesCeiling returns the maximum number of bytes that all publishes together can hold at
// checkpoint 3. This is normally PubInflightBytes. It is higher if a tenant's share is smaller than
// MaxFrameBytes, because a tenant that holds nothing may exceed its share by one frame.
func (c *Config) IngressBytesCeiling() int64 { return c.ceiling(c.PubInflightBytes) }

// SubscriberBytesCeiling returns the maximum number of bytes that all subscriptions together can
// hold, from checkpoint 5 until they are written. This is SubscriberQueueMaxBytesTotal, or more for
// the reason given at IngressBytesCeiling.
func (c *Config) SubscriberBytesCeiling() int64 { return c.ceiling(c.SubscriberQueueMaxBytesTotal) }

// CacheBytesCeiling returns the maximum number of bytes that all caches together can hold.
func (c *Config) CacheBytesCeiling() int64 {
	if len(c.Caches) == 0 {
		return 0
	}
	return cache.MaxBytes
}

// ceiling returns the most that all tenants can hold of a budget of total bytes. A tenant that holds
// nothing may always take one frame, so each tenant adds the part of a frame that exceeds its share.
// For example, 64 MiB for four tenants gives shares of 8 MiB. With frames of up to 16 MiB, the
// ceiling is 64 + 4 x 8 = 96 MiB.
func (c *Config) ceiling(total int64) int64 {
	tenants := len(c.tenants())
	division := shares.Divide(total, tenants)
	excessPerTenant := division.Borrowed(int64(c.MaxFrameBytes))
	return total + int64(max(1, tenants))*excessPerTenant
}
