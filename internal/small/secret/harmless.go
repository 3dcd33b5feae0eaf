package secret

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// No list of the places of secrets is complete. So a word of a shell command is masked unless this file knows it to be harmless.

// anyOf matches a text that is all of one of the patterns, which white space separates.
func anyOf(patterns string) *regexp.Regexp {
	return regexp.MustCompile(`^(?:` + strings.Join(strings.Fields(patterns), "|") + `)$`)
}

const (
	knownPrograms = `(redis|valkey|keydb|nats|rabbitmq)-server mosquitto brokerd kafka-server-start(\.sh)? server broker java node python3? `
	insertion     = `(\{(host|port[2-9]?|pprof|cert|key|dir)\}|\$\w+|\$\{\w+\}|\$[@*!?$])`
	// nameForm is a name as people write it, of short words. An encoded secret has longer runs, or digits and capitals among its letters.
	nameForm = `([a-z]{1,16}\d?([-_.][a-z]{1,16}\d?)*)`
)

var (
	inserted = regexp.MustCompile(insertion)
	// harmlessWord matches what is harmless wherever it stands.
	harmlessWord = anyOf(`\*\*\* \d [-$\[\]{}!=] -- \.\.?(/[\w./-]*)? ` + knownPrograms +
		`([:/,]?` + insertion + `)+ (\{dir\}|\$\w+|\$\{\w+\})/[\w./-]* ` +
		`([a-z]+://)?(\*\*\*@)?(127(\.\d+){3}|0\.0\.0\.0|localhost|\[?::1?\]?|` + insertion + `)(:(\d{1,5}|` + insertion + `))*/? ` +
		`[\w./~-]+\.(conf|cfg|config|properties|ya?ml|toml|ini|json|xml|txt|log|pem|crt|sh|py|js|go|c|jar) ` +
		`run start serve build install test compose up down exec release`)
	// optionName matches an option without a value. One dash and several letters may be a letter and its value, as in -phunter.
	optionName = anyOf(`--` + nameForm + ` -[A-Za-z] -(js|sd|it|ec|eu|euc|lc|rf|DV|race|jar|cp|[jO]\d{1,3}|Xm[sx]\d+[kmgKMG]) ` +
		`-(host|port|addr|bind|listen|dir|cert|key|pprof|config|debug|token|auth|pass|password|trimpath|tags)`)
	settingName = anyOf(nameForm + ` [A-Z]{1,12}\d{0,2}(_[A-Z\d]{1,12})*`)
	// knownOption matches the options and settings whose value is no secret if it is plain.
	knownOption = anyOf(`j jobs port tls-port http_port threads io-threads workers cpus memory network log-?level profile features tags target ` +
		`appendonly appendfsync save hz maxclients maxmemory maxmemory-policy protected-mode tcp-backlog sleep`)
	knownImage = anyOf(`([a-z.-]+/)*(nats|redis|valkey|eclipse-mosquitto|rabbitmq|kafka)(:(latest|\d+(\.\d+)*)?(-?[a-z]+)?)?`)

	usualProgram = anyOf(`[a-z][a-z\d_.-]*`)
	runsProgram  = anyOf(`env exec sudo nohup nice time command if then else while until do [!{]`)
	takesTarget  = anyOf(`make task just ninja`)
	runsImage    = anyOf(`docker podman nerdctl`)
	runsScript   = anyOf(`(ba|da|a|z|k)?sh`)
)

// onlyHarmless masks each word of a shell command that is not known to be harmless.
func (f *finder) onlyHarmless(command string) string {
	var masked strings.Builder
	var before []string // the earlier words of the simple command, from its program on
	done, inDocument := 0, false
	for _, w := range shellWords(command) {
		gap, text := command[done:w.start], command[w.start:w.end]
		inDocument = inDocument || strings.Contains(gap, "<<") // the lines of a here-document are no commands
		switch operator := strings.TrimRight(strings.ReplaceAll(gap, "\\\n", ""), blanks); {
		case inDocument, strings.HasSuffix(operator, ">"), strings.HasSuffix(operator, "<"), strings.HasSuffix(operator, ")"),
			strings.HasSuffix(operator, "`"), strings.HasSuffix(operator, ">&"):
			before = []string{""}
		case w.afterOperator:
			before = nil
		}
		masked.WriteString(gap + f.harmlessPart(text, w, before))
		if len(before) > 0 || !runsProgram.MatchString(w.value) && !setsVariable.MatchString(w.value) {
			before = append(before, w.value)
		}
		done = w.end
	}
	return masked.String() + command[done:]
}

// harmlessPart returns text, which spells w, with all masked that is not known to be harmless.
func (f *finder) harmlessPart(text string, w shellWord, before []string) string {
	program, last := "", ""
	if len(before) > 0 {
		program, last = path.Base(before[0]), before[len(before)-1]
	}
	option := ""
	if strings.HasPrefix(last, "-") || len(before) == 1 {
		option = last
	}
	isShell := func(word string) bool { return runsScript.MatchString(path.Base(word)) }
	isLiteral := !w.expands && strings.Contains(w.value, "$") // what looks like "$NAME" is then the text itself
	switch {
	case len(before) == 0 && programName.MatchString(w.value) && w.value[0] != '-' && usualProgram.MatchString(path.Base(w.value)),
		optionName.MatchString(w.value), !isLiteral && f.isHarmless(option, w.value),
		len(before) == 1 && takesTarget.MatchString(program) && plainWord.MatchString(w.value),
		runsImage.MatchString(program) && last != "-u" && last != "--user" && knownImage.MatchString(w.value):
		return text
	case scriptOption.MatchString(last) && slices.ContainsFunc(before, isShell):
		if script := f.onlyHarmless(w.value); script != w.value {
			return singleQuoted(script)
		}
		return text
	case w.expands && strings.HasPrefix(w.value, "$(") && strings.HasSuffix(w.value, ")"):
		if f.onlyHarmless(w.value) == w.value {
			return text
		}
	}
	if kept, name, value := splitSetting(w.value); kept != "" {
		if harmlessName.MatchString(name) || !isLiteral && f.isHarmless(name, value) {
			return text
		}
		f.suspect(value)
		return kept + Mask
	}
	f.suspect(w.value)
	return Mask
}

// splitSetting splits --option=VALUE or NAME=VALUE, where start is all before the value. start is "" for any other word.
func splitSetting(word string) (start, name, value string) {
	if m := setsVariable.FindStringSubmatch(word); m != nil && settingName.MatchString(m[1]) {
		return m[0], m[1], word[len(m[0]):]
	}
	if name, value, found := strings.Cut(word, "="); found && (optionName.MatchString(name) || settingName.MatchString(name)) {
		return name + "=", name, value
	}
	return "", "", ""
}

// isHarmless reports whether a value is known to be no secret. option is what it is the value of, or "".
func (f *finder) isHarmless(option, value string) bool {
	isThere := func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, value))
		return err == nil
	}
	return isSwitch(value) || harmlessWord.MatchString(value) ||
		knownOption.MatchString(strings.TrimLeft(option, "-")) && isPlain(value) ||
		!f.ignoresFiles && (isThere("") || slices.ContainsFunc(f.dirs, isThere))
}

// suspect collects a value that may be a secret, and its last part, which is the secret in USER:PASSWORD or "Bearer TOKEN".
func (f *finder) suspect(value string) {
	for _, part := range append(inserted.Split(value, -1), value) { // a server gets other text in place of an insertion
		f.unknown = append(f.unknown, part, part[strings.LastIndexAny(part, " :=>")+1:])
	}
}

// Fits reports whether given is the stored value of one of our flags, but for what is masked there. Which files exist plays no part,
// because that may have changed.
func Fits(flag, stored, given string) bool {
	strict := finder{ignoresFiles: true}
	if strict.flagValue(flag, stored) != strict.flagValue(flag, given) {
		return false
	}
	if flag != "--serve" && flag != "--build" {
		return true
	}
	unquoted := strings.NewReplacer(`'`, "", `"`, "", `\`, "").Replace // masking quotes a script anew
	pattern := strings.ReplaceAll(regexp.QuoteMeta(unquoted(Options(stored))), regexp.QuoteMeta(Mask), ".*")
	fits, _ := regexp.MatchString(`(?s)^`+pattern+`$`, unquoted(Options(given))) // a text that is no UTF-8 fits nothing
	return fits
}
