// Package limits keeps the table of docs/limits.md equal to the code.
//
// Each row of the table names a Go constant. The test evaluates the constant from the sources, so
// it need not be exported. After changing a limit, rewrite the values with
//
//	go test ./test/limits -update
package limits
