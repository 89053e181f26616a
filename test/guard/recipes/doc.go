// Package recipes runs the code of docs/choosing.md and docs/moving.md: ways to do without a lock,
// on a real PostgreSQL, and the same lock before and after a move to coordd, on real servers of
// both kinds. It also extracts the programs of docs/getting-started.md and docs/workers.md and
// runs them in empty directories. What is not installed is skipped.
package recipes
