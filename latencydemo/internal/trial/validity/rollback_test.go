package validity

import (
	"testing"

	"felix/latencydemo/driver"
)

func TestEachLostPositionCountsOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		rollbacks []driver.Rollback
		want      int64
	}{
		"two subscribers": {[]driver.Rollback{{Log: "a", From: 5, To: 15}, {Log: "a", From: 5, To: 15}}, 10},
		"two members":     {[]driver.Rollback{{Log: "a", From: 6, To: 15}, {Log: "a", From: 5, To: 14}}, 10},
		"two logs":        {[]driver.Rollback{{Log: "a", From: 5, To: 15}, {Log: "b", From: 5, To: 15}}, 20},
		"two outages":     {[]driver.Rollback{{Log: "a", From: 5, To: 15}, {Log: "a", From: 50, To: 53}}, 13},
	} {
		if got, _ := sumOfRollbacks(tt.rollbacks); got != tt.want {
			t.Errorf("%s: %d messages, want %d", name, got, tt.want)
		}
	}
}
