// Package authority creates certificate authorities and certificates for operators who have none.
//
// An authority is two files, NAME.pem and NAME.key. Each file is replaced atomically, so a node
// never reads a partial one.
package authority
