// Package access defines users and decides what they may do.
//
// A [User] comes from a node's users file or flags, and an omitted list there allows everything.
// [User.Explicit] turns it into a command.User, which is what the log stores and what operators
// edit with ACL rules. [Catalog.Compile] turns that into the [Permissions] that every port checks.
// In these two, a zero value or an empty list allows nothing.
package access
