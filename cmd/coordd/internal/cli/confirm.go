package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/coordd/coordd/internal/options"
)

// Answers returns a scanner of the operator's terminal, or nil if the standard input is not one.
func (e *Env) Answers() *bufio.Scanner {
	if !IsTerminal(e.Stdin) {
		return nil
	}
	return bufio.NewScanner(e.Stdin)
}

// Confirm returns nil if the operator types yes. If answers is nil, it returns a usage error that
// names the flag that confirms without a question.
func (e *Env) Confirm(ctx context.Context, answers *bufio.Scanner, flag string) error {
	if answers == nil {
		return options.Usagef("nothing was changed; add %s to confirm", flag)
	}
	fmt.Fprint(e.Stderr, "Type yes to continue: ")
	agreed := make(chan bool, 1)
	go func() { agreed <- answers.Scan() && strings.TrimSpace(answers.Text()) == "yes" }()
	select {
	case yes := <-agreed:
		if yes {
			return nil
		}
	case <-ctx.Done(): // a signal does not interrupt the read
	}
	return errors.New("this was not confirmed, and nothing was changed")
}
