package commandline

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
)

// ErrUsage marks an invalid command line.
var ErrUsage = errors.New("see jepsen-lite COMMAND --help")

// Parse parses flags and rejects positional arguments.
func Parse(set *flag.FlagSet, arguments []string) error {
	set.SetOutput(os.Stderr)
	if err := set.Parse(arguments); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return err
		}
		return fmt.Errorf("%w; %w", err, ErrUsage)
	}
	if set.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q; %w", set.Arg(0), ErrUsage)
	}
	return nil
}

// Words is a flag.Value for a comma-separated list.
type Words struct{ List *[]string }

func (w Words) String() string {
	if w.List == nil {
		return ""
	}
	return strings.Join(*w.List, ",")
}

// Set replaces the words.
func (w Words) Set(text string) error {
	*w.List = nil
	for word := range strings.SplitSeq(text, ",") {
		if word = strings.TrimSpace(word); word != "" {
			*w.List = append(*w.List, word)
		}
	}
	return nil
}
