package other

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
)

// checkGiven returns an error if the server has told another value than --system-set gives. The figures would pass for those of
// the given one. A value of auto leaves the choice to the server, and the upgrade to TLS has a warning.
func (s *runningServer) checkGiven(told map[string]string) error {
	var texts []string
	var hint string
	for _, setting := range s.allSettings() {
		given, reported := s.trial.Case.SystemSet[setting.Name], told[setting.Name]
		if given == "" || given == "auto" || reported == "" || setting.Name == tlsSetting.Name || sameValue(given, reported) {
			continue
		}
		if texts = append(texts, fmt.Sprintf("%s=%s: the server reports %s", setting.Name, given, reported)); hint == "" {
			hint = s.howToPass(setting)
		}
	}
	if len(texts) == 0 {
		return nil
	}
	return &cli.UsageError{Err: finding.CodeSettingNotApplied.Errorf("--system-set %s", strings.Join(texts, "; ")), Hint: hint}
}

var notInVariable = regexp.MustCompile(`[^A-Z\d]`)

// howToPass says how a value of the setting gets to this server.
func (s *runningServer) howToPass(setting driver.Setting) string {
	const orLeave = ", or leave the setting out to measure the server as it is"
	switch {
	case setting.ByClient && s.target.StreamsNamed:
		return "the bench changes neither your stream nor your server: set it there" + orLeave
	case s.plan.External != nil:
		return "the bench does not configure a running server: set it in the server's configuration" + orLeave
	case s.trial.UsersServer:
		variable := notInVariable.ReplaceAllString(strings.ToUpper(setting.Name), "_")
		return fmt.Sprintf(`the bench does not configure the server of --serve: set it in that command or in the server's configuration. `+
			`To vary it, write "$%s" for its value in the command, and vary env.%s in place of system.%s`, variable, variable, setting.Name)
	}
	return phrase.Either(s.trial.Case.Setup != "", "give the same value as --setup does", "start a server that allows it with --serve") + orLeave
}

// sameValue reports whether two texts are spellings of one word, number, time or size, or of one list of NAME=VALUE.
func sameValue(a, b string) bool {
	if x, y := strings.Split(a, ","), strings.Split(b, ","); strings.Contains(a, "=") && len(x) == len(y) {
		slices.Sort(x)
		slices.Sort(y)
		return slices.EqualFunc(x, y, func(a, b string) bool {
			name, value, _ := strings.Cut(a, "=")
			otherName, otherValue, _ := strings.Cut(b, "=")
			return name == otherName && parsed(value) == parsed(otherValue)
		})
	}
	return parsed(a) == parsed(b)
}

var serversUnit = strings.NewReplacer("kb", "KiB", "mb", "MiB", "gb", "GiB", "tb", "TiB")

// parsed returns a float64, a time.Duration, or else the text in lower case. As in the configurations of servers, 1GB is 1024MB.
func parsed(text string) any {
	text = strings.ToLower(text)
	if n, err := strconv.ParseFloat(text, 64); err == nil {
		return n
	}
	if d, err := time.ParseDuration(text); err == nil {
		return d
	}
	if bytes, err := quantity.ParseSize(serversUnit.Replace(text)); err == nil {
		return float64(bytes)
	}
	return text
}

// upgraded reports whether the clients use TLS although they were told not to, because the server demands it.
func (o *otherSystem) upgraded() bool {
	return o.trial.Case.SystemSet[tlsSetting.Name] == "off" && o.told()[tlsSetting.Name] == "on"
}
