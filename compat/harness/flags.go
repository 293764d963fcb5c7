package harness

import (
	"flag"
	"fmt"
	"strings"
	"unicode"
)

// ParseMixed parses a command line whose flags may follow other arguments, and returns those arguments.
func ParseMixed(flags *flag.FlagSet, arguments []string) (positional []string, err error) {
	for err = flags.Parse(arguments); err == nil && flags.NArg() > 0; err = flags.Parse(flags.Args()[1:]) {
		positional = append(positional, flags.Arg(0))
	}
	return positional, err
}

// SplitWords splits an argument that holds several. As in a shell, spaces separate words, except between quotes.
func SplitWords(text string) (words []string, err error) {
	var word strings.Builder
	var quote rune
	inWord := false
	for _, r := range text + " " {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '"' || r == '\'':
			quote, inWord = r, true
		case !unicode.IsSpace(r):
			word.WriteRune(r)
			inWord = true
		case inWord:
			words, inWord = append(words, word.String()), false
			word.Reset()
		}
	}
	if quote != 0 {
		return nil, fmt.Errorf("a quote (%c) is not closed", quote)
	}
	return words, nil
}
