// Package poolcmd implements coordd pool.
package poolcmd
