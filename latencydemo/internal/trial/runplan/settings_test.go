package runplan

import (
	"os"
	"strings"
	"testing"
)

// docs/reference/configuration.md gave only defaults, although a trial runs with other values.
func TestPageHasTrialSettings(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Settings in a trial\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var want []string
	for key, value := range losslessPolicySettings {
		want = append(want, "`"+key+": "+value+"`")
	}
	for key, flag := range reservedSettings {
		if flag == "" {
			want = append(want, "`"+key+"`")
		} else {
			want = append(want, "`"+key+"` (`"+flag+"`)")
		}
	}
	for _, text := range want {
		if !strings.Contains(section, text) {
			t.Errorf("docs/reference/configuration.md lacks %s among the settings in a trial", text)
		}
	}
}
