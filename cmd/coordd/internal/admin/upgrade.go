package admin

import (
	"context"
	"fmt"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/internal/options"
)

// UpgradeCommand describes coordd upgrade.
var UpgradeCommand = options.Command{
	Name:    "upgrade",
	Summary: "finalize a rolling upgrade",
	Usage:   []string{"finalize [flags]"},
	Details: `After all nodes have been upgraded, the cluster keeps its machine version, so that
you can go back to the previous build. It also keeps the features of that version.
coordd status shows the version, and why it does not rise.

finalize raises the version now. This cannot be undone. It raises nothing while a member
is down or runs an older build. Without this command, the version rises when every node
has run for its --finalize-after.`,
	Examples: []options.Example{
		{Line: "coordd upgrade finalize", Says: "enable the new features, and give up the rollback"},
	},
}

// RunUpgrade runs coordd upgrade.
func RunUpgrade(ctx context.Context, env *cli.Env, arguments []string) error {
	set := options.New(UpgradeCommand)
	var where remote.Flags
	where.Declare(set)
	operands, done, err := env.Parse(set, arguments)
	if done || err != nil {
		return err
	}
	if len(operands) != 1 || operands[0] != "finalize" {
		return options.Usagef("coordd upgrade has one action: coordd upgrade finalize")
	}
	if _, err := where.Do(ctx, "COORDD.FINALIZE"); err != nil {
		return err
	}
	status, err := firstStatus(ctx, &where)
	if err != nil {
		return fmt.Errorf("the upgrade is finalized, but the status cannot be read: %w", err)
	}
	_, err = fmt.Fprintf(env.Stdout, "finalized: machine version %d\n", status.MachineVersion)
	return err
}
