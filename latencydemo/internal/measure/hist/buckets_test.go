package hist

import (
	"maps"
	"math/rand/v2"
	"testing"

	hdr "github.com/HdrHistogram/hdrhistogram-go"
)

// Records hold the library's encoding, so the buckets and percentiles must be exactly the library's.
func TestBucketsAreThoseOfTheLibrary(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	ours, theirs := New(), hdr.New(histogramLowestNs, histogramHighestNs, histogramDigits)
	values := []int64{0, 1, 2047, 2048, 2049, 4095, 4096, histogramHighestNs}
	for range 20_000 {
		values = append(values, random.Int64N(histogramHighestNs)>>random.IntN(42))
	}
	for _, ns := range values {
		ours.Record(ns)
		if err := theirs.RecordValue(ns); err != nil {
			t.Fatal(err)
		}
	}
	got, err := ours.Encode()
	want, _ := theirs.Encode(hdr.V2CompressedEncodingCookieBase)
	if err != nil || got != string(want) {
		t.Errorf("the encoding differs from the library's: %v", err)
	}
	for rank := int64(1); rank <= ours.N(); rank += 97 {
		want := theirs.ValueAtPercentile((float64(rank) - 0.25) / float64(ours.N()) * 100)
		if got := ours.bucketTopAt(rank); got != want {
			t.Fatalf("rank %d: %d, want %d", rank, got, want)
		}
	}
}

func TestListAndPagesCountAlike(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for _, calls := range []int{0, 1, 100, maxListed, maxListed + 1} {
		for _, largest := range []int64{1, 1<<16 - 1, 1 << 17} {
			var b buckets
			want := map[int]int64{}
			for range calls {
				bucket, n := bucketCount-1-100*random.IntN(300), 1+random.Int64N(largest)
				b.add(bucket, n)
				want[bucket] += n
			}
			if !maps.Equal(maps.Collect(b.all()), want) {
				t.Errorf("%d calls with up to %d samples: wrong counts", calls, largest)
			}
			previous := -1
			for bucket := range b.all() {
				if bucket <= previous {
					t.Fatalf("%d calls: bucket %d follows %d", calls, bucket, previous)
				}
				previous = bucket
			}
		}
	}
}
