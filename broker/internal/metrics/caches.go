package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"felix/broker"
)

var (
	cacheBytes     = newMetric(gauge, "felix_cache_bytes", "Bytes that all caches hold, of cache_max_bytes.")
	cacheEvictions = newMetric(counter, "felix_cache_evictions_total", "Values that had to make room for others before they expired.")
)

func collectCaches(ch chan<- prometheus.Metric, stats broker.Stats) {
	cacheBytes.send(ch, float64(stats.CacheBytes))
	cacheEvictions.send(ch, float64(stats.CacheEvictions))
}
