package servers

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coordd/coordd/internal/testkit/process"
)

// ReadCommitted is the flag that gives MySQL's sessions the level at which a call may follow other
// statements. A transaction can still choose another.
const ReadCommitted = "--transaction-isolation=READ-COMMITTED"

// StartMySQL starts MySQL below folder, with its default binary log and Performance Schema. The
// program is the first mysqld in the path that is not MariaDB's.
func StartMySQL(
	ctx context.Context, group *process.Group, folder string, flags ...string,
) (*Server, error) {
	daemon := findMySQL(ctx)
	if daemon == "" {
		return nil, &Missing{"MySQL's mysqld is not in the PATH (conda-forge: mysql-server)"}
	}
	home := filepath.Join(folder, "mysql")
	if err := os.MkdirAll(home, 0o700); err != nil {
		return nil, err
	}
	common := []string{
		"--no-defaults", "--datadir=" + filepath.Join(home, "data"), "--tmpdir=" + home,
		"--innodb-buffer-pool-size=32M", "--innodb-redo-log-capacity=16M", "--innodb-doublewrite=OFF",
		"--innodb-flush-log-at-trx-commit=0", "--innodb-flush-method=nosync", "--sync-binlog=0",
	}
	if os.Geteuid() == 0 {
		// .ci/setup installs it below the home directory, which other users may not enter.
		common = append(common, "--user=root")
	}
	var self account
	initialize := slices.Concat(common, []string{"--initialize-insecure"})
	if err := self.run(home, daemon, initialize...); err != nil {
		return nil, err
	}
	var version string
	server, err := start(ctx, group, "mysql", func(_, port string) process.Spec {
		return process.Spec{Path: daemon, Dir: home, Args: slices.Concat(common, []string{
			"--port=" + port, "--bind-address=127.0.0.1", "--mysqlx=OFF", "--max-connections=1000",
			"--socket=" + filepath.Join(home, "socket"), "--pid-file=" + filepath.Join(home, "pid"),
			"--secure-file-priv=NULL",
		}, flags)}
	}, usableSQL("mysql", MariaDBAt, &version))
	if err != nil {
		return nil, err
	}
	server.Version = version
	return server, nil
}

func findMySQL(ctx context.Context) string {
	for _, folder := range filepath.SplitList(os.Getenv("PATH")) {
		daemon, err := filepath.EvalSymlinks(filepath.Join(folder, "mysqld"))
		if err != nil || !filepath.IsAbs(daemon) {
			continue
		}
		version, err := exec.CommandContext(ctx, daemon, "--version").Output()
		if err == nil && !strings.Contains(string(version), "MariaDB") {
			return daemon
		}
	}
	return ""
}
