package report

import (
	"regexp"
	"slices"
	"strings"

	"felix/internal/judge/gate"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

var (
	// inputFlags name a file or a directory that a command reads.
	inputFlags = strings.Fields("--target --base-target --head-target --config --workload --payload-file --noise-floor --bin --repo " +
		"--serve-dir --token --creds --nkey --tls-ca --tls-cert --tls-key")
	outputFlags = strings.Fields("--results --session --session-file --out --json --markdown --label")
	shellFlags  = strings.Fields("--serve --build --setup --fault --launch")
	// fileName matches a path without placeholders, or a name with the extension of a configuration or a script.
	fileName = regexp.MustCompile(`^((\.{0,2}|~|[A-Za-z_][\w.-]*)/[\w./-]+|[\w.-]+\.(conf|cfg|config|properties|ya?ml|toml|ini|json|xml|acl|pem|crt|sh|py|js|go|jar))$`)
)

// addRepeat gives the commands that started the sessions, and says what they need in an empty directory.
func (sr *Report) addRepeat(p *Page) {
	var lines, files, others []string
	for _, s := range sr.sessions {
		for _, member := range s.Session.Members() {
			if len(member.Command) > 0 {
				lines, files = append(lines, phrase.Shell(member.Command...)), append(files, filesOf(member.Command)...)
			}
		}
		if x := experimentOf(s); x != nil {
			ofTargets, ofArms := needsOfArms(x)
			files, others = append(files, ofTargets...), append(others, ofArms...)
		}
	}
	if p.Command = strings.Join(lines, "\n"); secret.IsMasked(p.Command) {
		others = append(others, "the values that are hidden as "+secret.Mask)
	}
	p.Needs = phrase.List(phrase.Distinct(append(files, others...)))
}

// needsOfArms returns the files that the commands of target files name, and the repository if the arms are its commits.
func needsOfArms(x *gate.Experiment) (files, others []string) {
	var commits []string
	for _, a := range x.Arms {
		if commit, isCommit := strings.CutPrefix(a.From, "commit "); isCommit {
			commits = append(commits, phrase.ShortHash(strings.Fields(commit + " ?")[0]))
		}
		if target := optional.OrZero(a.Target); a.ServeDir == "" { // or else the repository has the files
			files = append(files, filesOf([]string{"--serve", a.Serve, "--build", target.Build})...)
		}
	}
	const mostCommits = 2
	if commits = phrase.Distinct(commits); len(commits) > 0 {
		others = []string{"a clone of the repository with " + phrase.List(phrase.FirstFew(commits, mostCommits))}
	}
	return files, others
}

// filesOf returns the files that the words of a command line name as its input.
func filesOf(command []string) (files []string) {
	for i, word := range command {
		flag, value, joined := strings.Cut(word, "=")
		if !joined || !strings.HasPrefix(word, "--") {
			flag, value = command[max(0, i-1)], word
		}
		switch {
		case i == 0, slices.Contains(outputFlags, flag), strings.HasPrefix(value, "-"), secret.IsMasked(value) && !slices.Contains(shellFlags, flag):
		case slices.Contains(shellFlags, flag):
			for _, inner := range secret.Words(value) {
				if inner = inner[strings.IndexByte(inner, '=')+1:]; fileName.MatchString(inner) && !strings.HasPrefix(inner, "/dev/") {
					files = append(files, inner)
				}
			}
		case slices.Contains(inputFlags, flag) && !strings.Contains(value, "://"):
			files = append(files, value)
		case fileName.MatchString(value) && (strings.Contains(value, ".") || strings.HasPrefix(value, "/")): // origin/main is no file
			files = append(files, value)
		}
	}
	return files
}
