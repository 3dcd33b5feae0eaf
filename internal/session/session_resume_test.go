package session

import "testing"

func TestEnvironmentDiff(t *testing.T) {
	a := map[string]string{"FELIX_A": "1", "GOGC": "50"}
	for _, tt := range []struct {
		now  map[string]string
		want string
	}{
		{map[string]string{"FELIX_A": "1", "GOGC": "50"}, ""},
		{map[string]string{"GOGC": "50"}, `FELIX_A was "1" and is not set`},
		{map[string]string{"FELIX_A": "1", "GOGC": "100"}, `GOGC is "100" and was "50"`},
		{map[string]string{"FELIX_A": "1", "GOGC": "50", "FELIX_B": "x"}, `FELIX_B is "x" and was not set`},
	} {
		if got := environmentDiff(a, tt.now); got != tt.want {
			t.Errorf("%v: %q, want %q", tt.now, got, tt.want)
		}
	}
}
