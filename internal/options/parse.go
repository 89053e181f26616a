package options

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"regexp"
	"strings"

	"github.com/coordd/coordd/internal/pathcheck"
)

// ErrHelp is returned by Parse when --help or -h was asked for.
var ErrHelp = errors.New("help was asked for")

// UsageError is a command line that cannot be understood. Its text is a sentence for the person who typed it.
type UsageError struct{ Text string }

// Error implements error.
func (e *UsageError) Error() string { return e.Text }

// Usagef makes a *UsageError.
func Usagef(format string, arguments ...any) error {
	return &UsageError{Text: fmt.Sprintf(format, arguments...)}
}

// ConfigError is a value from the environment or the config file, or a combination of settings, that cannot be used.
type ConfigError struct{ Text string }

// Error implements error.
func (e *ConfigError) Error() string { return e.Text }

// Configf makes a *ConfigError.
func Configf(format string, arguments ...any) error {
	return &ConfigError{Text: fmt.Sprintf(format, arguments...)}
}

// Parse fills the flags from the command line and, where Environment is set, from the variables. It returns the words that are not flags. Call
// it once. The error is ErrHelp, a *UsageError or a *ConfigError.
func (s *Set) Parse(arguments []string, getenv func(string) string) (operands []string, err error) {
	operands, err = s.parseArguments(arguments)
	if err != nil {
		return nil, err
	}
	if !s.Environment {
		return operands, nil
	}
	return operands, s.parseEnvironment(getenv)
}

func (s *Set) parseArguments(arguments []string) (operands []string, err error) {
	for len(arguments) > 0 {
		word := arguments[0]
		switch {
		case word == "--":
			return append(operands, arguments[1:]...), nil
		case word == "-" || !strings.HasPrefix(word, "-"):
			if s.StopAtOperand {
				return append(operands, arguments...), nil
			}
			operands, arguments = append(operands, word), arguments[1:]
		default:
			arguments, err = s.parseFlag(arguments)
			if errors.Is(err, ErrHelp) && len(operands) > 0 {
				s.helpAction = operands[0]
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return operands, nil
}

// parseFlag takes one flag, with its value, off the front of the arguments.
func (s *Set) parseFlag(arguments []string) (rest []string, err error) {
	word, rest := arguments[0], arguments[1:]
	name, value, hasValue := splitFlag(word)
	declared := s.Lookup(name)
	switch {
	case declared == nil && (name == "help" || name == "h"):
		return nil, ErrHelp
	case declared == nil && (!pathcheck.Showable(name) || strings.HasPrefix(word, "-----")):
		return nil, Usagef("an argument is not a flag, and is hidden because it may be a secret; " +
			"for a file, give its path")
	case declared == nil:
		advice := ""
		if !strings.HasPrefix(word, "--") && !hasValue {
			advice = "; if " + word + " is a name, put -- before it"
		}
		if !hasValue && len(rest) > 0 && s.isUnknownFlag(rest[0]) {
			// It may be this flag's value, and thus a secret that no error may show.
			rest = rest[1:]
		}
		return rest, s.Refuse(Usagef("there is no flag --%s%s; see coordd %s --help%s",
			name, cmp.Or(suggestion(name, "--", s.names()), "; remove it"), s.Command.Name, advice))
	case hasValue:
	case isSwitch(declared):
		value = "true"
	case len(rest) == 0:
		return nil, Usagef("--%s needs a value: --%s %s", name, name, s.placeholder(declared))
	default:
		value, rest = rest[0], rest[1:]
	}
	if value, err = s.safeValue(declared, "--"+name, value); err != nil {
		return nil, err
	}
	if !s.commanded[name] {
		reset(declared)
	}
	if err := s.FlagSet.Set(name, value); err != nil {
		return nil, Usagef("--%s %s: %s", name, shown(declared, value), plainReason(err, value))
	}
	s.commanded[name] = true
	return rest, nil
}

// splitFlag splits a word of the form -NAME, --NAME or --NAME=VALUE.
func splitFlag(word string) (name, value string, hasValue bool) {
	return strings.Cut(strings.TrimPrefix(strings.TrimPrefix(word, "-"), "-"), "=")
}

// isUnknownFlag reports whether the word has the form of a flag, but the set lacks that flag.
func (s *Set) isUnknownFlag(word string) bool {
	name, _, _ := splitFlag(word)
	return strings.HasPrefix(word, "-") && s.Lookup(name) == nil
}

func (s *Set) parseEnvironment(getenv func(string) string) error {
	for _, name := range s.names() {
		variable := s.variable(name)
		if variable == "" || s.commanded[name] {
			continue
		}
		value := getenv(variable)
		if value == "" {
			continue
		}
		declared := s.Lookup(name)
		value, err := s.safeValue(declared, variable, value)
		if err != nil {
			return err
		}
		reset(declared)
		if err := s.FlagSet.Set(name, value); err != nil {
			return Configf("%s=%s in the environment: %s", variable, shown(declared, value),
				plainReason(err, value))
		}
		s.fromShell[name] = true
	}
	return nil
}

// isSwitch reports whether a flag may stand without a value.
func isSwitch(f *flag.Flag) bool {
	boolean, ok := f.Value.(interface{ IsBoolFlag() bool })
	return ok && boolean.IsBoolFlag()
}

// reset empties a flag that collects values, so that a place that wins replaces what a weaker one gave instead of adding to it.
func reset(f *flag.Flag) {
	if collector, ok := f.Value.(interface{ Reset() }); ok {
		collector.Reset()
	}
}

// shown is the value as an error may show it. A URL or a connection string may have a password
// or a key, whichever flag it was given to.
func shown(f *flag.Flag, value string) string {
	if isSecret(f) || mayHavePassword(value) || strings.Contains(value, "tls-key=") ||
		!pathcheck.Showable(value) {
		return "(hidden)"
	}
	return value
}

// HideCredentials removes the user and password from each URL in a message.
func HideCredentials(message string) string {
	return urlCredentials.ReplaceAllStringFunc(message, func(match string) string {
		if match == "://USER:PASSWORD@" { // advice
			return match
		}
		return "://(hidden)@"
	})
}

var urlCredentials = regexp.MustCompile(`://\S*@`)

func mayHavePassword(value string) bool {
	return strings.Contains(value, "@") || strings.Contains(strings.ToLower(value), "password=")
}

func isSecret(f *flag.Flag) bool {
	secret, ok := f.Value.(interface{ Secret() bool })
	return ok && secret.Secret()
}

// plainReason turns the terse errors of package flag into sentences; our own values speak in sentences already.
// It also replaces a reason that may quote a value that no message shows.
func plainReason(err error, value string) string {
	switch text := err.Error(); {
	case text == "parse error" || (strings.Contains(text, `"`) && !pathcheck.Showable(value)):
		return "this is not a valid value for the flag"
	case text == "value out of range":
		return "this number is out of range"
	}
	return err.Error()
}
