package main

import (
	"context"

	"github.com/coordd/coordd/cmd/coordd/internal/admin"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/guardsql"
	"github.com/coordd/coordd/cmd/coordd/internal/lockcmd"
	"github.com/coordd/coordd/cmd/coordd/internal/movecmd"
	"github.com/coordd/coordd/cmd/coordd/internal/poolcmd"
	"github.com/coordd/coordd/cmd/coordd/internal/restore"
	"github.com/coordd/coordd/cmd/coordd/internal/serve"
)

// subcommand is one row of the table of subcommands.
type subcommand struct {
	name    string
	summary string
	run     func(ctx context.Context, env *cli.Env, arguments []string) error
}

// commandGroup is a section of the help.
type commandGroup struct {
	task     string
	commands []subcommand
}

// These are filled by init, because completion is a subcommand and reads them.
var (
	commandGroups []commandGroup
	commands      []subcommand // of all groups
)

func init() {
	commandGroups = []commandGroup{
		{"Try it", []subcommand{
			{"dev", serve.DevCommand.Summary, serve.RunDev},
			{"cli", cliCommand.Summary, runCLI},
		}},
		{"Use locks", []subcommand{
			{"lock", lockcmd.LockCommand.Summary, lockcmd.RunLock},
			{"elect", lockcmd.ElectCommand.Summary, lockcmd.RunElect},
			{"check", lockcmd.CheckCommand.Summary, lockcmd.RunCheck},
			{"guard-sql", guardsql.Command.Summary, guardsql.Run},
			{"pool", poolcmd.Command.Summary, poolcmd.Run},
		}},
		{"Inspect locks", []subcommand{
			{"locks", lockcmd.LocksCommand.Summary, lockcmd.RunLocks},
			{"lock-info", lockcmd.LockInfoCommand.Summary, lockcmd.RunLockInfo},
			{"history", lockcmd.HistoryCommand.Summary, lockcmd.RunHistory},
			{"overruns", lockcmd.OverrunsCommand.Summary, lockcmd.RunOverruns},
			{"watch", lockcmd.WatchCommand.Summary, lockcmd.RunWatch},
			{"sessions", lockcmd.SessionsCommand.Summary, lockcmd.RunSessions},
			{"jobs", lockcmd.JobsCommand.Summary, lockcmd.RunJobs},
			{"force-unlock", lockcmd.ForceUnlockCommand.Summary, lockcmd.RunForceUnlock},
		}},
		{"Set up a cluster", []subcommand{
			{"init", admin.InitCommand.Summary, admin.RunInit},
			{"config", serve.ConfigCommand.Summary, serve.RunConfig},
			{"serve", serve.Command.Summary, serve.Run},
			{"users", admin.UsersCommand.Summary, admin.RunUsers},
			{"cert", admin.CertCommand.Summary, admin.RunCert},
		}},
		{"Operate a cluster", []subcommand{
			{"status", admin.StatusCommand.Summary, admin.RunStatus},
			{"health", serve.HealthCommand.Summary, serve.RunHealth},
			{"members", admin.MembersCommand.Summary, admin.RunMembers},
			{"transfer", admin.TransferCommand.Summary, admin.RunTransfer},
			{"upgrade", admin.UpgradeCommand.Summary, admin.RunUpgrade},
			{"backup", admin.BackupCommand.Summary, admin.RunBackup},
		}},
		{"Repair a cluster", []subcommand{
			{"restore", restore.Command.Summary, restore.Run},
			{"recover", restore.RecoverCommand.Summary, restore.RunRecover},
			{"tokens", admin.TokensCommand.Summary, admin.RunTokens},
			{"unretire", restore.UnretireCommand.Summary, restore.RunUnretire},
			{"debug", admin.DebugCommand.Summary, admin.RunDebug},
			{"inspect", inspectCommand.Summary, runInspect},
		}},
		{"Move from Redis", []subcommand{
			{"move", movecmd.Command.Summary, movecmd.Run},
			{"proxy", movecmd.ProxyCommand.Summary, movecmd.RunProxy},
		}},
		{"Other", []subcommand{
			{"completion", completionCommand.Summary, runCompletion},
			{"idle", idleCommand.Summary, runIdle},
			{"version", versionCommand.Summary, runVersion},
		}},
	}
	for _, group := range commandGroups {
		commands = append(commands, group.commands...)
	}
}
