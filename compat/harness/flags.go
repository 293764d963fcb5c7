package harness

import "flag"

// ParseMixed parses a command line whose flags may follow other arguments, and returns those arguments.
func ParseMixed(flags *flag.FlagSet, arguments []string) (positional []string, err error) {
	for err = flags.Parse(arguments); err == nil && flags.NArg() > 0; err = flags.Parse(flags.Args()[1:]) {
		positional = append(positional, flags.Arg(0))
	}
	return positional, err
}
