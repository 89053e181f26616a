package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/admin"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/movecmd"
	"github.com/coordd/coordd/cmd/coordd/internal/poolcmd"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/options"
)

var completionCommand = options.Command{
	Name:    "completion",
	Summary: "write the completion script of a shell",
	Usage:   []string{"bash|zsh|fish"},
	Details: `The script completes subcommands, flags and their values, and the names of locks,
pools and workers. For names it queries the cluster in COORDD_ENDPOINTS, for at most half a
second.`,
	Examples: []options.Example{
		{Line: `source <(coordd completion bash)`, Says: "in ~/.bashrc"},
		{Line: `source <(coordd completion zsh)`, Says: "in ~/.zshrc, after compinit"},
		{Line: `coordd completion fish | source`, Says: "in ~/.config/fish/config.fish"},
	},
}

// completeCommand is the subcommand that the scripts call with the words that were typed, the last of them unfinished. It writes a line for each word that may stand
// there.
const completeCommand = "complete-words"

// completionScripts ask for candidates in the way of each shell. Where there are none they leave it to the shell, which knows files and commands.
var completionScripts = map[string]string{
	// bash splits words at colons, which names of locks often have: the words are split anew, and candidates begin after the last colon that was typed.
	"bash": `_coordd() {
	local line=${COMP_LINE:0:COMP_POINT} candidate last
	local -a words
	IFS=$' \t' read -ra words <<<"$line"
	[[ $line == *[[:space:]] ]] && words+=("")
	last=${words[${#words[@]}-1]}
	COMPREPLY=()
	while IFS= read -r candidate; do
		COMPREPLY+=("${candidate#"${last%"${last##*:}"}"}")
	done < <(coordd ` + completeCommand + ` -- "${words[@]:1}" 2>/dev/null)
}
complete -o default -F _coordd coordd
`,
	"zsh": `_coordd() {
	local -a candidates
	candidates=("${(@f)$(coordd ` + completeCommand + ` -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
	if [[ -n "$candidates" ]]; then
		compadd -- $candidates
	else
		_default
	fi
}
compdef _coordd coordd
`,
	"fish": `function __coordd_candidates
	set -l words (commandline -opc) (commandline -ct)
	coordd ` + completeCommand + ` -- $words[2..-1] 2>/dev/null
end
complete -c coordd -f -n 'test -n "(__coordd_candidates)"' -a '(__coordd_candidates)'
`,
}

func runCompletion(_ context.Context, env *cli.Env, arguments []string) error {
	set := options.New(completionCommand)
	words, done, err := env.Parse(set, arguments)
	if done || err != nil {
		return err
	}
	shells := []string{"bash", "zsh", "fish"}
	if len(words) != 1 {
		return options.Usagef("specify a shell: coordd completion %s", strings.Join(shells, "|"))
	}
	script, known := completionScripts[words[0]]
	if !known {
		return cli.UnknownWord("completion for", words[0], shells, "coordd completion --help")
	}
	_, err = fmt.Fprint(env.Stdout, script)
	return err
}

// runComplete writes the candidates for the last word.
func runComplete(ctx context.Context, env *cli.Env, arguments []string) error {
	if len(arguments) > 0 && arguments[0] == "--" {
		arguments = arguments[1:]
	}
	if len(arguments) == 0 {
		arguments = []string{""}
	}
	for _, candidate := range candidates(ctx, env, arguments) {
		if strings.HasPrefix(candidate, arguments[len(arguments)-1]) {
			if _, err := fmt.Fprintln(env.Stdout, candidate); err != nil {
				return err
			}
		}
	}
	return nil
}

// actions are the words that some subcommands take first.
var actions = map[string][]string{
	"tokens":     {"raise"},
	"members":    admin.MembersActions,
	"config":     {"check"},
	"jobs":       {"forget", "remove"},
	"sessions":   {"list", "info", "kill"},
	"pool":       poolcmd.Actions,
	"move":       movecmd.Actions,
	"elect":      {"campaign", "observe", "resign", "transfer"},
	"inspect":    {"log", "snapshot", "verify"},
	"completion": {"bash", "zsh", "fish"},
}

// namesLocks are the subcommands that take names of locks.
var namesLocks = []string{"lock", "lock-info", "locks", "history", "check", "watch", "force-unlock", "elect"}

// candidates are the words that may stand where the last of these stands.
func candidates(ctx context.Context, env *cli.Env, words []string) (found []string) {
	last, before := words[len(words)-1], words[:len(words)-1]
	if len(before) == 0 {
		for _, c := range commands {
			found = append(found, c.name)
		}
		return append(found, "help")
	}
	if len(before) == 1 && before[0] == "help" {
		return append(candidates(ctx, env, words[1:]), exitCodesTopic)
	}
	action := ""
	if len(before) > 1 {
		action = before[1]
	}
	set := flagsOf(ctx, before[0], action)
	if set == nil || slices.Contains(before, "--") {
		return nil
	}
	if choices, isValue := choicesOf(set, before[len(before)-1]); isValue {
		return choices
	}
	if strings.HasPrefix(last, "-") {
		for _, topic := range set.TopicsOf(action) {
			for _, f := range topic.Flags {
				found = append(found, "--"+f.Name)
			}
		}
		slices.Sort(found)
		return append(found, "--help")
	}
	if len(before) == 1 {
		found = append(found, actions[before[0]]...)
	}
	switch {
	case slices.Contains(namesLocks, before[0]):
		found = append(found, lockNames(ctx, env, last)...)
	case before[0] == "pool" && len(before) > 1:
		ctx, cancel := context.WithTimeout(ctx, completionTimeout)
		defer cancel()
		found = append(found, poolcmd.Complete(ctx, env, before[1:])...)
	}
	return found
}

// flagsOf lets a subcommand declare its flags, and no more.
func flagsOf(ctx context.Context, name, action string) (declared *options.Set) {
	var arguments []string
	if name == poolcmd.Command.Name && action == "work" { // it has its own set of flags
		arguments = []string{action}
	}
	for _, c := range commands {
		if c.name == name {
			env := &cli.Env{
				Getenv: func(string) string { return "" }, Declared: func(set *options.Set) { declared = set },
			}
			_ = c.run(ctx, env, arguments) // parse ends it
		}
	}
	return declared
}

// choicesOf are the values of a flag that waits for one. isValue tells that the flag before does; then nothing else can stand here.
func choicesOf(set *options.Set, word string) (choices []string, isValue bool) {
	if !strings.HasPrefix(word, "-") {
		return nil, false
	}
	declared := set.Lookup(strings.TrimLeft(word, "-"))
	if declared == nil {
		return nil, false
	}
	if choices := options.Choices(declared.Value); choices != nil {
		return choices, true
	}
	boolean, ok := declared.Value.(interface{ IsBoolFlag() bool })
	return nil, !ok || !boolean.IsBoolFlag()
}

// The bounds of asking the cluster: nobody waits longer for a key to have an effect, or reads more.
const (
	completionTimeout = 500 * time.Millisecond
	completionCount   = 100
)

// lockNames asks for the names that begin with what was typed.
func lockNames(ctx context.Context, env *cli.Env, prefix string) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	q := remote.NewQuery(env, completionCommand)
	if _, err := q.Parse(nil, env.Getenv); err != nil {
		return nil
	}
	glob := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(prefix) + "*"
	_ = q.Ask(ctx, func(cluster *client.Client) error { // no names are no failure
		page, err := cluster.LocksPage(ctx, client.ListOptions{Match: glob, Count: completionCount})
		for _, info := range page.Locks {
			if table.Printable(info.Name) == info.Name {
				names = append(names, info.Name)
			}
		}
		return err
	})
	return names
}
