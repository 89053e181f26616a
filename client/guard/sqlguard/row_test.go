package sqlguard_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/sqlguard"
)

// oneRow is a fake database with one row. It evaluates the token condition of a statement.
type oneRow struct {
	fake
	balance, token int64
	countsFound    bool // count matched rows; MySQL counts only changed rows
	queries        []string
}

func (o *oneRow) Connect(context.Context) (driver.Conn, error) { return o, nil }

var onToken = regexp.MustCompile("[\"`]fence[\"`] (\\S+) (?:\\$\\d+|\\?)$")

// ExecContext expects the token, the balance, the key and the token again as arguments.
func (o *oneRow) ExecContext(
	_ context.Context, query string, args []driver.NamedValue,
) (driver.Result, error) {
	condition := onToken.FindStringSubmatch(query)
	if condition == nil || len(args) != 4 {
		return nil, errors.New("not a guarded update: " + query)
	}
	token, balance := args[0].Value.(int64), args[1].Value.(int64)
	passes := map[string]bool{"<=": o.token <= token, "<": o.token < token, "=": o.token == token}
	if !passes[condition[1]] {
		return driver.RowsAffected(0), nil
	}
	changes := o.balance != balance || o.token != token
	o.balance, o.token = balance, token
	if !changes && !o.countsFound {
		return driver.RowsAffected(0), nil
	}
	return driver.RowsAffected(1), nil
}

func (o *oneRow) QueryContext(
	_ context.Context, query string, _ []driver.NamedValue,
) (driver.Rows, error) {
	o.queries = append(o.queries, query)
	return &oneToken{token: o.token, left: true}, nil
}

// A holder may write its row repeatedly, and UpdateRow reports success only if the row was written.
func TestUpdateRowRepeatedlyWithSameToken(t *testing.T) {
	for _, dialect := range []sqlguard.Dialect{
		sqlguard.PostgreSQL, sqlguard.MySQL, sqlguard.SQLite,
	} {
		row := &oneRow{balance: 100, token: 33, countsFound: dialect != sqlguard.MySQL}
		db := sql.OpenDB(row)
		t.Cleanup(func() { _ = db.Close() })
		marks, err := sqlguard.New(dialect, sqlguard.Options{})
		if err != nil {
			t.Fatal(err)
		}
		write := func(token uint64, balance int64, current bool) error {
			return marks.UpdateRow(t.Context(), db, fence(t, token), sqlguard.Row{
				Table: "accounts", Column: "fence", Current: current,
				Key: []sqlguard.Value{{Column: "id", Value: 1}},
				Set: []sqlguard.Value{{Column: "balance", Value: balance}},
			})
		}
		for _, balance := range []int64{90, 80, 80, 70} {
			for _, current := range []bool{false, true} {
				if err := write(34, balance, current); err != nil || row.balance != balance {
					t.Errorf("%v: token 34 wrote %d: %v, and the row has %d", dialect, balance, err, row.balance)
				}
			}
		}
		row.queries = nil
		var stale *guard.StaleError
		err = write(33, 1, false)
		if !errors.As(err, &stale) || stale.Newest != 34 || row.balance != 70 {
			t.Errorf("%v: token 33 after 34: %v, and the row has %d", dialect, err, row.balance)
		}
		// In a MySQL transaction that has already read, only a locking read sees what the update saw.
		locks := strings.Contains(strings.Join(row.queries, ""), map[sqlguard.Dialect]string{
			sqlguard.MySQL: " LOCK IN SHARE MODE",
		}[dialect])
		if len(row.queries) != 1 || !locks {
			t.Errorf("%v read the row with %q", dialect, row.queries)
		}
	}
}
