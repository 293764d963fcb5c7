package main

// People share the results, so these have no credentials.

import (
	"regexp"
	"slices"
	"strings"
)

const mask = "xxxxx"

var (
	// A password may have an unescaped @ or /, so it ends at the last @.
	passwordInURL = regexp.MustCompile(`(://[^/:@\s]*:)\S*@`)
	// The value of a flag or of a URL's parameter, after = or a space. A user may be NAME:PASSWORD.
	namedSecret = regexp.MustCompile(`(?i)((?:password|secret|token|-user)(?:=|\s+))[^&\s]*`)
	secretFlag  = regexp.MustCompile(`(?i)^-\S*(password|secret|token|-user)$`)
	plainWord   = regexp.MustCompile(`^[\w./:=,@+-]+$`)
)

// withoutPasswords masks what the flags of the stores and of kube-apiserver may hold.
func withoutPasswords(words []string) (clean []string) {
	for i, word := range words {
		if i > 0 && secretFlag.MatchString(words[i-1]) {
			word = mask
		}
		word = passwordInURL.ReplaceAllString(word, "${1}"+mask+"@")
		clean = append(clean, namedSecret.ReplaceAllString(word, "${1}"+mask))
	}
	return clean
}

// commandLine is quoted for a shell. Of the workload it has only the program: no rule finds the credentials among
// the arguments of an unknown one.
func commandLine(arguments []string) string {
	own, workload := arguments, []string(nil)
	if end := slices.Index(arguments, "--"); end >= 0 {
		own, workload = arguments[:end], arguments[end+1:]
	}
	words := withoutPasswords(own)
	// Assignments to variables may come first.
	program := slices.IndexFunc(workload, func(word string) bool { return !strings.Contains(word, "=") })
	if program >= 0 {
		words = append(words, "--", workload[program])
	}
	if len(workload) > 1 {
		words = append(words, "...")
	}
	line := "./dev swap"
	for _, word := range words {
		if !plainWord.MatchString(word) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		line += " " + word
	}
	return line
}
