package campaign

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/coordd/coordd/internal/testkit/plant"
)

// Omission is a source change that removes one rule from a guard.
type Omission struct {
	Rule     string
	Resource string // the resource whose campaign must detect it
	Edits    []plant.Edit
}

const (
	sqlPackage    = "client/guard/sqlguard"
	s3Package     = "client/guard/s3guard"
	dynamoPackage = "client/guard/dynamoguard"
	recentPackage = "client/guard/internal/recent"
)

// without returns an omission with a single edit.
func without(rule, resource, folder, in, old, replacement string) Omission {
	edit := plant.Edit{Package: folder, In: in, Old: old, New: replacement}
	return Omission{rule, resource, []plant.Edit{edit}}
}

// Omissions has an entry for each rule that the guards depend on.
var Omissions = []Omission{
	without("a mark never decreases", "postgresql", sqlPackage, "markStatements",
		`" AND token <= " + d.placeholder(3)`, `" AND (1 = 1 OR token <= " + d.placeholder(3) + ")"`),
	without("the mark comes before anything is read", "mariadb", sqlPackage, "Guard.begin",
		`err = admit.each(ctx, tx, fence)`, `var read int
	_ = tx.QueryRowContext(ctx, "SELECT count(*) FROM single").Scan(&read)
	err = admit.each(ctx, tx, fence)`),
	without("the mark stays locked until the end", "postgresql", sqlPackage, "Guard.begin",
		`err = admit.each(ctx, tx, fence)`, `err = admit.each(ctx, tx, fence)
	if err == nil {
		_ = tx.Commit()
		next, failed := db.BeginTx(ctx, &sql.TxOptions{Isolation: g.options.Isolation})
		if failed != nil {
			return nil, failed
		}
		tx = next
		_, _ = tx.ExecContext(ctx, "SELECT "+setLabel)
	}`),
	without("the call checks its snapshot", "mariadb", sqlPackage, "Guard.guardMySQL",
		`"SET STATEMENT innodb_snapshot_isolation = ON FOR\n  "`, `""`),
	without("the call checks its snapshot", "mysql", sqlPackage, "Guard.guardMySQL",
		`g.snapshotStepsMySQL(server)`, `snapshotSteps{}`),
	without("a trigger checks the transaction", "postgresql", sqlPackage, "Guard.requireMark",
		`missing[0]`, `"false"`),
	without("each advance is a change", "mariadb", sqlPackage, "markStatements",
		`", advances = advances + 1" + inside + " WHERE name = " + two`,
		`inside + " WHERE name = " + two`),
	without("a commit without an answer is unknown", "sqlite", sqlPackage, "Guard.commit",
		`return &UnknownError{Fence: fence, Cause: err}`, `return nil`),
	without("only the token that entered passes", "postgresql", sqlPackage, "Guard.confirm",
		`case err == nil && newest > fence.Token():`, `case false:`),
	without("a row's token is compared", "sqlite", sqlPackage, "Guard.updateRow",
		`conditions = append(conditions, d.quoted(row.Column)+comparison+add(token))`, `_ = comparison`),
	without("a row is read as the update saw it", "mariadb", sqlPackage, "Guard.lookAtRow",
		`+ d.newest`, ``),
	without("an object's token is compared", "s3", s3Package, "Object.Next",
		`if o.Token > fence.Token() {`, `if false {`),
	without("a write depends on what was read", "s3", s3Package, "Object.Next",
		`put := Put{IfMatch: o.etag, mark: mark}`, `put := Put{mark: mark}`),
	without("a writer checks for its own write", "s3", s3Package, "anyApplied",
		`if wrote || err != nil {`, `if false {`),
	without("each write has a unique mark", "s3", recentPackage, "Writes.Next",
		`base64.RawURLEncoding.EncodeToString(random)`,
		`base64.RawURLEncoding.EncodeToString(make([]byte, len(random)))`),
	{"a transaction's token is compared", "dynamodb", []plant.Edit{
		{Package: dynamoPackage, In: "writesUpdate",
			Old: `expression.Condition += " AND #fence_writes = :fence_before"`,
			New: `expression.Condition = "#fence_writes = :fence_before"
	delete(expression.Values, ":fence_token")`},
		{Package: dynamoPackage, In: "Write",
			Old: `case mark.Token != fence.TokenText():`, New: `case false:`},
	}},
	without("a transaction depends on the one before", "dynamodb", dynamoPackage, "writesUpdate",
		`expression.Condition += " AND #fence_writes = :fence_before"`, `_ = before`),
	without("a sender checks for its own transaction", "dynamodb", dynamoPackage, "Write",
		`case outcome == recent.Written:`, `case false:`),
}

// Try builds the campaign without the rule, runs it and returns its report, which is expected to
// fail. repository is the source root, and folder receives the modified program.
func (o Omission) Try(
	ctx context.Context,
	repository, folder string,
	histories int,
) (Report, error) {
	repository, err := filepath.Abs(repository)
	if err != nil {
		return Report{}, err
	}
	overlay, err := plant.Overlay(repository, folder, o.Edits)
	if err != nil {
		return Report{}, err
	}
	program := filepath.Join(folder, "guard")
	build := exec.CommandContext(ctx, "go", "build", "-overlay", overlay, "-o", program, ".")
	build.Dir = filepath.Join(repository, "test", "guard")
	if output, err := build.CombinedOutput(); err != nil {
		return Report{}, fmt.Errorf("building without the rule that %s: %w\n%s", o.Rule, err, output)
	}
	run := exec.CommandContext(ctx, program, "campaign", "--json", "--until-fault",
		"--resources", o.Resource, "--histories", strconv.Itoa(histories))
	var stderr strings.Builder
	run.Stderr = &stderr
	run.Env = append(os.Environ(), "TMPDIR="+folder) // removed together with the folder
	output, err := run.Output()
	var ended *exec.ExitError
	if err != nil && !errors.As(err, &ended) {
		return Report{}, err
	}
	var reports []Report
	if err := json.Unmarshal(output, &reports); err != nil || len(reports) != 1 {
		return Report{}, fmt.Errorf("the campaign without the rule that %s gave no report: %w\n%s%s",
			o.Rule, err, output, stderr.String())
	}
	return reports[0], nil
}
