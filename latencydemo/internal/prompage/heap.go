package prompage

import (
	"slices"
	"strings"

	dto "github.com/prometheus/client_model/go"

	"felix/latencydemo/driver"
)

// The figures of a JVM. A second name is that before version 1 of Prometheus's client library.
var (
	heapMax      = []string{"jvm_memory_max_bytes", "jvm_memory_bytes_max"}
	poolUsed     = []string{"jvm_memory_pool_used_bytes", "jvm_memory_pool_bytes_used"}
	poolSurvived = []string{"jvm_memory_pool_collection_used_bytes"}
	collections  = []string{"jvm_gc_collection_seconds_count"}
)

// heap returns nil unless the page is that of a JVM.
func (p page) heap() *driver.Heap {
	all := func(string) bool { return true }
	isHeap := func(area string) bool { return area == "heap" }
	isOld := func(pool string) bool {
		return strings.Contains(pool, "Old Gen") || strings.Contains(strings.ToLower(pool), "tenured")
	}
	h := driver.Heap{
		Max: p.sum(heapMax, "area", isHeap), Collections: p.sum(collections, "gc", all), Survived: p.sum(poolSurvived, "pool", all),
	}
	if h == (driver.Heap{}) && p[javaGC] == nil {
		return nil
	}
	// A young collection moves objects to the old generation, but does not update what has survived there.
	if p.sum(poolUsed, "pool", all) > 0 && p[poolSurvived[0]] != nil {
		h.Retained = h.Survived + max(0, p.sum(poolUsed, "pool", isOld)-p.sum(poolSurvived, "pool", isOld))
	}
	return &h
}

// sum adds up the series of a figure whose label has a chosen value.
func (p page) sum(names []string, label string, chosen func(value string) bool) int64 {
	matches := func(pair *dto.LabelPair) bool { return pair.GetName() == label && chosen(pair.GetValue()) }
	var sum float64
	for _, name := range names {
		for _, series := range p[name].GetMetric() {
			if v := series.GetUntyped().GetValue(); v > 0 && slices.ContainsFunc(series.GetLabel(), matches) {
				sum += v
			}
		}
	}
	return int64(min(sum, mostOfAny))
}
