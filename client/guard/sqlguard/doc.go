// Package sqlguard guards what lies in PostgreSQL, MySQL, MariaDB or SQLite. It uses database/sql and brings no driver.
//
// A mark is a row, one for each lock, that holds the newest token seen. [Guard.Run] advances it in the first statement of a transaction, before anything is read, and then runs a function in
// this transaction. This program needs "coordd dev --data-dir data", and a PostgreSQL database at
// DATABASE_URL with a table accounts (id int, balance int):
//
//	package main
//
//	import (
//		"context"
//		"database/sql"
//		"log"
//		"os"
//
//		"github.com/coordd/coordd/client"
//		"github.com/coordd/coordd/client/guard"
//		"github.com/coordd/coordd/client/guard/sqlguard"
//		_ "github.com/jackc/pgx/v5/stdlib"
//	)
//
//	func main() {
//		if err := run(context.Background()); err != nil {
//			log.Fatal(err)
//		}
//	}
//
//	func run(ctx context.Context) error {
//		db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
//		if err != nil {
//			return err
//		}
//		defer db.Close()
//		marks, err := sqlguard.New(sqlguard.PostgreSQL, sqlguard.Options{})
//		if err != nil {
//			return err
//		}
//		if err := marks.CreateSchema(ctx, db); err != nil {
//			return err
//		}
//		options, err := client.OptionsFromEnv()
//		if err != nil {
//			return err
//		}
//		locker, err := client.NewLocker(options, client.SessionOptions{})
//		if err != nil {
//			return err
//		}
//		defer locker.Close(ctx)
//		return locker.Do(ctx, "accounts", func(ctx context.Context, token uint64) error {
//			fence, err := guard.New("accounts", token)
//			if err != nil {
//				return err
//			}
//			// If a newer holder has written, the error is guard.ErrStale and nothing changes.
//			return marks.Run(ctx, db, fence, func(ctx context.Context, tx *sql.Tx) error {
//				_, err := tx.ExecContext(ctx, "UPDATE accounts SET balance = balance - 10 WHERE id = 1")
//				return err
//			})
//		})
//	}
//
// The mark's row lock lasts until the transaction ends. So guarded transactions of one lock come one after the other, each sees all that the ones before it wrote, and one with an
// older token is refused. That holds for whatever the transaction reads and writes, in any number of tables.
//
// [Guard.Enter] and [Guard.RunCurrent] are the same by the rule "equals current": the holder sets the mark once, and its transactions then only share the
// row's lock, so that they do not wait for each other.
//
// [Guard.Migration] puts the same guard into the database, for programs in other languages.
//
// Begin with run.go. mark.go has the statements, row.go the column per row for locks that protect exactly one row, trigger.go what a database can refuse by
// itself. DESIGN.md explains why this is right under each isolation level of each database.
package sqlguard
