package native

import "bytes"

// auditedBytes limits the logged length of a command's arguments.
const auditedBytes = 512

// Audit logs an operator's command before it runs. The caller must remove secrets from arguments.
func (s *Service) Audit(who Caller, name string, arguments [][]byte) {
	text := bytes.ToValidUTF8(bytes.Join(arguments, []byte(" ")), []byte("?"))
	text = text[:min(len(text), auditedBytes)]
	s.logger.Info("operator command", "part", "audit", "user", who.Account.Name,
		"client", who.Address.String(), "command", name, "arguments", string(text))
}
