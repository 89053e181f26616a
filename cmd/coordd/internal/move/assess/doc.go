// Package assess implements "coordd move assess". It finds the prefixes of locks in a Redis, the
// libraries that take them, and whether coordd can serve them.
//
// It sends only commands that read, keeps no values, and paces its scan. The verdicts come from
// coordd's own command table and script compiler.
package assess
