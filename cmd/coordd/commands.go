package main

import (
	"context"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/restore"
	"github.com/coordd/coordd/cmd/coordd/internal/serve"
)

// subcommand is one row of the table of subcommands.
type subcommand struct {
	name    string
	summary string
	run     func(ctx context.Context, env *cli.Env, arguments []string) error
}

// commands is filled at start instead of in its declaration, because help reads the table that it stands in.
var commands []subcommand

func init() {
	commands = []subcommand{
		{"dev", serve.DevCommand.Summary, serve.RunDev},
		{"serve", serve.Command.Summary, serve.Run},
		{"config", serve.ConfigCommand.Summary, serve.RunConfig},
		{"lock", lockCommand.Summary, runLock},
		{"elect", electCommand.Summary, runElect},
		{"locks", locksCommand.Summary, runLocks},
		{"lock-info", lockInfoCommand.Summary, runLockInfo},
		{"history", historyCommand.Summary, runHistory},
		{"check", checkCommand.Summary, runCheck},
		{"watch", watchCommand.Summary, runWatch},
		{"sessions", sessionsCommand.Summary, runSessions},
		{"force-unlock", forceUnlockCommand.Summary, runForceUnlock},
		{"pool", poolCommand.Summary, runPool},
		{"move", moveCommand.Summary, runMove},
		{"proxy", proxyCommand.Summary, runProxy},
		{"cli", cliCommand.Summary, runCLI},
		{"status", statusCommand.Summary, runStatus},
		{"members", membersCommand.Summary, runMembers},
		{"transfer", transferCommand.Summary, runTransfer},
		{"users", usersCommand.Summary, runUsers},
		{"upgrade", upgradeCommand.Summary, runUpgrade},
		{"backup", backupCommand.Summary, runBackup},
		{"restore", restore.Command.Summary, restore.Run},
		{"recover", restore.RecoverCommand.Summary, restore.RunRecover},
		{"unretire", restore.UnretireCommand.Summary, restore.RunUnretire},
		{"inspect", inspectCommand.Summary, runInspect},
		{"cert", certCommand.Summary, runCert},
		{"completion", completionCommand.Summary, runCompletion},
		{"version", versionCommand.Summary, runVersion},
	}
}
