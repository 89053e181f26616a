package fingerprint

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/internal/access"
)

// Users returns one digest of all users with their passwords and limits. It is the same for a
// password and its hash, and for any order of the users.
func Users(users []access.User) string {
	var lines []string
	for _, u := range users {
		lines = append(lines, fmt.Sprintf("%q %t %t %#v %#v %q %v", u.Name, u.Operator, u.Reader,
			u.Names, u.Channels, u.Commands, u.Quota))
		for _, hash := range u.Hashes {
			lines = append(lines, fmt.Sprintf("%q %x", u.Name, hash))
		}
		for _, password := range u.Passwords {
			lines = append(lines, fmt.Sprintf("%q %s", u.Name, digest([]byte(password))))
		}
	}
	slices.Sort(lines)
	return digest([]byte(strings.Join(lines, "\n")))
}

// Keys returns the digests of random keys, in order and separated by spaces.
func Keys(keys [][]byte) string {
	var digests []string
	for _, key := range keys {
		digests = append(digests, digest(key))
	}
	return strings.Join(digests, " ")
}

// Certificates returns certificates, which are public, in base64 and separated by spaces.
func Certificates(certificates []*x509.Certificate) string {
	var encoded []string
	for _, certificate := range certificates {
		encoded = append(encoded, base64.StdEncoding.EncodeToString(certificate.Raw))
	}
	return strings.Join(encoded, " ")
}

// ParseCertificates is the inverse of Certificates. It omits what is not a certificate.
func ParseCertificates(text string) (certificates []*x509.Certificate) {
	for encoded := range strings.FieldsSeq(text) {
		der, _ := base64.StdEncoding.DecodeString(encoded)
		if certificate, err := x509.ParseCertificate(der); err == nil {
			certificates = append(certificates, certificate)
		}
	}
	return certificates
}

func digest(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }
