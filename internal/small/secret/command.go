package secret

import (
	"regexp"
	"slices"
	"strings"

	"felix/internal/small/phrase"
)

// Args returns a copy of the arguments of latencydemo or matrix with the secrets masked. The value of their --token is
// the name of a file, and stays.
func Args(args []string) []string { return new(finder).args(args) }

// StoredArgs is Args for arguments that are read from a record. It masks only the secrets that it recognizes, because which other
// words are harmless was decided where the record was made, and stored data opens whole.
func StoredArgs(args []string) []string { return (&finder{onlyRecognized: true}).args(args) }

// Command returns a shell command, such as that of --serve, with each word masked that is not known to be harmless. A
// reference such as --pass "$PW" stays, and so does the name of a file in the working directory or in one of dirs.
func Command(command string, dirs ...string) string {
	f := finder{dirs: dirs}
	return f.flagValue("--serve", command)
}

// Variable returns NAME=VALUE with the secrets of the value masked.
func Variable(variable string) string { return new(finder).variable(variable) }

// Options returns a text that may have options and addresses, but is no shell command, with the secrets masked.
func Options(text string) string { return new(finder).command(text) }

// HidesSetting reports whether command has lost a word that need not be a secret. Two commands that look alike may then start
// different servers.
func HidesSetting(command string) bool {
	const filler = "Filler"
	return strings.Contains(Options(strings.ReplaceAll(command, Mask, "user:"+filler)), filler)
}

// Identity returns a text that is equal for two commands if they differ only in recognized secrets. It is sealed unless all is
// known to be harmless.
func Identity(command string) string {
	strict := finder{ignoresFiles: true}
	if command = Options(command); strict.flagValue("--serve", command) == command {
		return command
	}
	return Seal(command)
}

// IsMasked reports whether text has lost a secret to Args, Command or Variable.
func IsMasked(text string) bool { return strings.Contains(text, Mask) }

func (f *finder) args(args []string) []string {
	if !f.onlyRecognized {
		f.dirs, f.labels = slices.Concat(valuesOf(args, "--serve-dir"), valuesOf(args, "--repo")), labelsOfArms(args)
	}
	masked := slices.Clone(args)
	for i, arg := range args {
		flag, value, joined := strings.Cut(arg, "=")
		switch {
		case joined && strings.HasPrefix(flag, "--"):
			masked[i] = flag + "=" + f.flagValue(flag, value)
		case i > 0:
			masked[i] = f.flagValue(args[i-1], arg)
		default:
			masked[i] = f.flagValue("", arg)
		}
	}
	return masked
}

// valuesOf returns the values that args give a flag.
func valuesOf(args []string, flag string) (values []string) {
	for i, arg := range args {
		if value, joined := strings.CutPrefix(arg, flag+"="); joined {
			values = append(values, value)
		} else if i > 0 && args[i-1] == flag {
			values = append(values, arg)
		}
	}
	return values
}

// flagValue masks the value of one of our own flags.
func (f *finder) flagValue(flag, value string) string {
	switch flag {
	case "--serve", "--build":
		if value = f.shell(value); f.onlyRecognized {
			return value
		}
		return f.onlyHarmless(value)
	case "--launch":
		return f.seal(strings.Join(strings.Fields(value), " "))
	case "--setup", "--fault":
		return changeLevel(flag[2:], value, f.seal)
	case "--limit", "--case":
		return Key(value)
	case "--set", "--only":
		factor, list, hasLevels := strings.Cut(value, "=")
		if name, ok := strings.CutPrefix(factor, variablePrefix); ok && hasLevels && !f.onlyRecognized {
			return factor + "=" + f.levelList(flag, name, list)
		}
		if factor == "setup" || factor == "fault" {
			return factor + "=" + strings.Join(phrase.Each(strings.Split(list, ","), func(level string) string {
				return changeLevel(factor, level, f.seal)
			}), ",")
		}
	case "--broker", "--sub-broker", "--broker-admin", "--broker-pprof", "--base-target", "--head-target":
		return f.addressList(value)
	}
	label := assignment.FindString(value)
	if IsWebSocket(value[len(label):]) { // as a server of a ranking
		return label + f.addressList(value[len(label):])
	}
	if !strings.Contains(value, "=") {
		return value
	}
	settings := strings.Split(value, ",") // as in --head-set payload=256,env.PASS=s3cret
	for i, setting := range settings {
		start, variable, _ := strings.Cut(setting, variablePrefix)
		if label := f.labels[strings.TrimSpace(variable)]; label != "" {
			name, level, _ := strings.Cut(strings.TrimSpace(variable), "=")
			f.takeLevel(name, level)
			settings[i] = start + variablePrefix + name + "=" + label
		} else {
			settings[i] = f.variable(setting)
		}
	}
	return strings.Join(settings, ",")
}

// seal is Seal that also collects the secrets which it recognizes.
func (f *finder) seal(command string) string {
	f.shell(Reveal(command))
	return Seal(command)
}

// shell is command for a text that a shell will run.
func (f *finder) shell(command string) string {
	f.inShell = true
	defer func() { f.inShell = false }()
	return f.command(command)
}

func (f *finder) addressList(list string) string {
	addresses := SplitAddresses(list)
	for i, address := range addresses {
		scheme, credentials, rest := SplitAddress(address)
		start := strings.TrimSuffix(address, rest)
		if f.takeCredentials(credentials, false) {
			start = scheme + Mask + "@"
		}
		host, resource := SplitResource(scheme, rest)
		if before, query, found := strings.Cut(host, "?"); found { // as of a page of metrics
			host = before + "?" + f.pairs(listPair, query, false)
		}
		addresses[i] = start + host + f.resource(resource)
	}
	return strings.Join(addresses, ",")
}

const schemeForm = `\s*[A-Za-z][\w+.-]*://` // with the underscore of Kafka's SASL_SSL://

var (
	schemePrefix = regexp.MustCompile(`^` + schemeForm)
	nextURL      = regexp.MustCompile(`,` + schemeForm)
	endsInPort   = regexp.MustCompile(`@[^@]*:\d+/?\s*$`)
)

// SplitAddresses splits a list of addresses at its commas. A comma that may be part of a password, or of the query of a
// WebSocket's URL, does not split.
func SplitAddresses(list string) []string {
	var addresses []string
	for list != "" {
		part := list // up to the next address with a scheme
		list = ""
		if at := nextURL.FindStringIndex(part); at != nil {
			part, list = part[:at[0]], part[at[0]+1:]
		}
		start, lastAt := 0, strings.LastIndexByte(part, '@')
		for i, c := range part[:queryStart(part)] {
			if c == ',' && (i > lastAt || endsInPort.MatchString(part[start:i])) {
				addresses = append(addresses, part[start:i])
				start = i + 1
			}
		}
		addresses = append(addresses, part[start:])
	}
	return addresses
}

// SplitAddress splits [SCHEME://][CREDENTIALS@]HOST. The scheme includes its "://".
func SplitAddress(address string) (scheme, credentials, host string) {
	scheme = schemePrefix.FindString(address)
	host = address[len(scheme):]
	if at := strings.LastIndexByte(host[:len(host)-resourceLength(address)], '@'); at >= 0 {
		credentials, host = host[:at], host[at+1:]
	}
	return scheme, credentials, host
}

func (f *finder) variable(variable string) string {
	name, value, found := strings.Cut(variable, "=")
	if !found {
		return variable
	}
	withoutArm := name[strings.LastIndexByte(name, ':')+1:] // --arm NAME:KEY=VALUE
	if factor := strings.TrimSpace(withoutArm); factor == "setup" || factor == "fault" {
		return name + "=" + changeLevel(factor, value, f.seal)
	}
	if IsName(withoutArm) && f.take(strings.TrimSpace(value), false) {
		return name + "=" + Mask
	}
	return name + "=" + f.command(value) // it may hold an address, or options
}

var (
	// option matches a word that is an option by its look. A password may begin with a dash, too.
	option     = regexp.MustCompile(`^(--[A-Za-z][\w.-]*|-[A-Za-z][a-z_.-]*)(=|$)`)
	assignment = regexp.MustCompile(`^[\w.-]+=`)
	// setsVariable matches the start of NAME=VALUE, also where it is joined to an option, as in docker run --env=NAME=VALUE.
	setsVariable = regexp.MustCompile(`^(?:--(?:env|setenv|build-arg)=|-e=?)?([A-Za-z_]\w*)\+?=`)
	longOption   = regexp.MustCompile(`^--[\w-]+$`)
	scriptOption = regexp.MustCompile(`^-[a-z]*c$`) // as in sh -c
)

func (f *finder) command(command string) string {
	var masked strings.Builder
	done := 0
	wantsSecret := false // the word before is an option such as --pass
	before := ""
	for _, w := range shellWords(command) {
		text := command[w.start:w.end]
		if wantsSecret && !w.afterOperator && !option.MatchString(w.value) {
			if f.take(w.value, w.expands) {
				text = Mask
			}
			wantsSecret = false
		} else {
			text = f.word(text, w, before)
			wantsSecret = strings.HasPrefix(w.value, "-") && !strings.ContainsAny(w.value, "= ") && IsName(w.value)
		}
		masked.WriteString(command[done:w.start] + text)
		done, before = w.end, w.value
	}
	return masked.String() + command[done:]
}

// word masks the secrets within w, which the command spells as text. before is the word before it.
func (f *finder) word(text string, w shellWord, before string) string {
	name := assignment.FindString(w.value) // with its "="
	variable := f.variableOf(w, before)
	switch {
	case scriptOption.MatchString(before) && strings.ContainsAny(w.value, blanks): // a script may begin with a variable
		name, variable = "", nil
	case variable != nil:
		name = variable[0]
	}
	value := w.value[len(name):]
	isQuoted := text != w.value
	var masked string
	switch {
	case IsName(strings.TrimSuffix(name, "=")):
		if f.take(value, w.expands) {
			return name + Mask
		}
		return text
	case variable != nil && !harmlessName.MatchString(variable[1]) && f.takeUnknown(value, w.expands):
		f.inside(value, w.expands) // to collect the secrets within it
		return name + Mask
	case isQuoted && strings.ContainsAny(value, " \t\n"): // a command in a command, as in sh -c '…'
		masked = f.command(f.pairs(jsonPair, value, false))
	default:
		masked = f.inside(value, w.expands)
	}
	switch {
	case masked == value:
		return text
	case isQuoted:
		return name + singleQuoted(masked)
	}
	return name + masked
}

func singleQuoted(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// variableOf returns the match of setsVariable if w may set a variable. A name in lower case after a long option, as in
// --set size=1, is the program's own setting, unless the option speaks of the environment.
func (f *finder) variableOf(w shellWord, before string) []string {
	m := setsVariable.FindStringSubmatch(w.value)
	if m == nil || !f.inShell {
		return nil
	}
	ofOption := longOption.MatchString(before) && !w.afterOperator && !strings.Contains(before, "env") && before != "--build-arg"
	if ofOption && m[0] == m[1]+"=" && m[1] == strings.ToLower(m[1]) {
		return nil
	}
	return m
}

// shellWord is a word of a shell command.
type shellWord struct {
	start, end    int    // where it stands in the command
	value         string // without quotes and escapes
	expands       bool   // it has no single quotes or escapes, so a $ starts an expansion
	afterOperator bool   // an operator such as ; or | stands between it and the word before
}

// Words returns the words of a shell command, without their quotes. It expands nothing.
func Words(command string) []string {
	var words []string
	for _, w := range shellWords(command) {
		words = append(words, w.value)
	}
	return words
}

const (
	blanks    = " \t"
	operators = "\n;&|<>()`"
)

// shellWords splits command as sh does. A quote that is not closed reaches to the end.
func shellWords(command string) []shellWord {
	var words []shellWord
	afterOperator := false
	for i := 0; i < len(command); {
		switch c := command[i]; {
		case strings.HasPrefix(command[i:], "\\\n"): // the line goes on
			i += 2
		case strings.IndexByte(blanks, c) >= 0:
			i++
		case strings.IndexByte(operators, c) >= 0:
			afterOperator = true
			i++
		default:
			w := readWord(command, i)
			w.afterOperator, afterOperator = afterOperator, false
			words = append(words, w)
			i = w.end
		}
	}
	return words
}

// readWord reads the word that begins at command[start].
func readWord(command string, start int) shellWord {
	w := shellWord{start: start, expands: true}
	var value []byte
	var quote byte // the open quote, or 0
	for w.end = start; w.end < len(command); w.end++ {
		c, rest := command[w.end], command[w.end+1:]
		escapes := c == '\\' && rest != "" && (quote == 0 || quote == '"' && strings.IndexByte("\"\\$`", rest[0]) >= 0)
		if quote == 0 && strings.IndexByte(blanks+operators, c) >= 0 {
			break
		}
		switch {
		case escapes:
			w.end++
			value = append(value, rest[0])
			w.expands = false
		case quote == 0 && (c == '\'' || c == '"'):
			quote = c
			w.expands = w.expands && c == '"'
		case quote != 0 && c == quote:
			quote = 0
		default:
			value = append(value, c)
		}
	}
	w.value = string(value)
	return w
}
