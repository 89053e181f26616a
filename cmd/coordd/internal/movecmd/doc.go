// Package movecmd implements coordd move and coordd proxy.
package movecmd
