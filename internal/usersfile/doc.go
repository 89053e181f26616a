// Package usersfile reads a node's users from its flags and its users file, and edits it for the
// Redis ACL commands while the cluster's log cannot hold users.
//
// Errors and warnings never quote a password.
package usersfile
