// Package access creates the certificates and passwords for the nodes of a run. It rotates them as
// an operator would: old and new are both valid until every node and client has the new ones.
package access
