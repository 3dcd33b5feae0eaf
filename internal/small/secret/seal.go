package secret

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// The commands of --setup, --launch and --fault may hold a secret anywhere, as in redis-cli -a s3cret. So they are stored and
// shown only sealed: as the name of their program and a digest.

// Stored keys hold the digest, so these never change. The salt is fixed, because equal commands must have equal keys on
// every machine.
const (
	digestSalt   = "felix-bench command"
	digestRounds = 600_000
	digestBytes  = 6
)

const programForm = `[\w./~-]+`

var (
	programName = regexp.MustCompile(`^` + programForm + `$`)
	sealedForm  = regexp.MustCompile(programForm + ` \*\*\*[0-9a-f]{12}`)
)

// seals holds the sealed form of each command that this process has been given, by a flag or in a file.
var seals struct {
	sync.Mutex
	of map[string]string
}

// Seal returns the program of a command and a slow digest of all of it, as "redis-cli ***0a1b2c3d4e5f". From then on Reveal
// knows the command. A program without arguments stays as it is, and so does a sealed command.
func Seal(command string) string {
	command = strings.TrimSpace(command)
	if command == "" || programName.MatchString(command) || IsSealed(command) {
		return command
	}
	seals.Lock()
	defer seals.Unlock()
	if seals.of == nil {
		seals.of = map[string]string{}
	}
	if seals.of[command] == "" {
		digest, _ := pbkdf2.Key(sha256.New, command, []byte(digestSalt), digestRounds, sha256.Size) // cannot fail: the sizes are valid
		seals.of[command] = programOf(command) + " " + Mask + hex.EncodeToString(digest[:digestBytes])
	}
	return seals.of[command]
}

// programOf returns the first word of a command that sets no variable, or "sh" if that is no plain name.
func programOf(command string) string {
	for _, w := range shellWords(command) {
		switch {
		case assignment.MatchString(w.value) && !strings.ContainsAny(w.value, "$`"): // a substitution may have several words
		case programName.MatchString(w.value) && !w.afterOperator:
			return w.value
		default:
			return "sh"
		}
	}
	return "sh"
}

// IsSealed reports whether command is a program's name with a digest, which cannot be run.
func IsSealed(command string) bool { return command != "" && sealedForm.FindString(command) == command }

// Reveal returns text with each sealed command that this process has been given in place of its digest.
func Reveal(text string) string {
	if !IsMasked(text) {
		return text
	}
	for command, sealed := range allSeals() {
		text = strings.ReplaceAll(text, sealed, command)
	}
	return text
}

// sealKnown is the inverse of Reveal.
func sealKnown(text string) string {
	all := allSeals()
	for _, command := range slices.SortedFunc(maps.Keys(all), longestFirst) {
		text = strings.ReplaceAll(text, command, all[command])
	}
	return text
}

func allSeals() map[string]string {
	seals.Lock()
	defer seals.Unlock()
	return maps.Clone(seals.of)
}

// FaultCommand finds the start of the command in a value of --fault. The command takes the rest of the text, commas included.
var FaultCommand = regexp.MustCompile(`(?i)(^|[,+])\s*run\s*=`)

// Level returns the level of a factor with its command sealed, if it has one.
func Level(factor, level string) string { return changeLevel(factor, level, Seal) }

func changeLevel(factor, level string, change func(command string) string) string {
	switch factor {
	case "setup":
		return change(level)
	case "fault":
		if at := FaultCommand.FindStringIndex(level); at != nil {
			return level[:at[1]] + change(level[at[1]:])
		}
	}
	return level
}

// SpaceMark stands for a space of a command in the key or the name of a case, which has one word for each factor.
const SpaceMark = "·"

// Key returns the key or the name of a case with its commands sealed. Stored data and gate files may spell them out.
func Key(key string) string { return changeKey(key, Seal) }

// RevealKey is the inverse of Key, for the commands that this process has been given.
func RevealKey(key string) string { return changeKey(key, Reveal) }

func changeKey(key string, change func(command string) string) string {
	if !strings.Contains(key, "setup=") && !strings.Contains(key, "fault=") {
		return key
	}
	words := strings.Split(key, " ")
	for i, word := range words {
		if factor, level, _ := strings.Cut(word, "="); level != "" && (factor == "setup" || factor == "fault") {
			level = changeLevel(factor, strings.ReplaceAll(level, SpaceMark, " "), change)
			words[i] = factor + "=" + strings.ReplaceAll(level, " ", SpaceMark)
		}
	}
	return strings.Join(words, " ")
}

// SealKeys replaces each of keys by its Key.
func SealKeys(keys []string) {
	for i, key := range keys {
		keys[i] = Key(key)
	}
}
