// Package access defines users and decides what they may do.
//
// A [User] is what operators edit with ACL rules and what the log stores. [Catalog.Compile] turns
// it into the [Permissions] that every port checks. In this package, a zero value or an empty list
// always allows nothing. The public types resp.User and native.User, in which an omitted list
// allows everything, are converted where they enter.
package access
