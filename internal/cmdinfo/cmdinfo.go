// Package cmdinfo has the types in which package native describes its commands to the Redis port,
// for COMMAND, HELP and ACL rules.
package cmdinfo

// The options of an acquire, as a usage shows them. Only a session can take SessionOptions.
const (
	AcquireOptions = "<PX ms | SESSION id secret> [OWNER owner] " + furtherOptions
	SessionOptions = "SESSION id secret [OWNER owner] " + furtherOptions
	furtherOptions = "[WAIT ms [ASYNC]] [REENTRANT] [MAXHOLD ms] [DELAY ms] [ATLEAST ms] " +
		"[META text] [REQUEST n [LOW m]]"
)

// Command describes one native command.
type Command struct {
	Name  string // in upper case
	Arity int    // the number of arguments with the name; a negative one is a minimum
	Group string
	Class
	Keys
	Usage, Summary string
}

// Class has the flags and the ACL categories of a command, each separated by spaces.
type Class struct{ Flags, Categories string }

// Keys are the positions of the arguments that COMMAND shows as keys. A negative Last counts from
// the end. With Counted, the keys follow their count instead.
type Keys struct {
	First, Last, Step int
	Counted           bool
}
