package native

import "bytes"

// auditedBytes is how much of a command's arguments is logged.
const auditedBytes = 512

// Audit logs what an operator asks for, before it is done. The caller leaves secrets out.
func (s *Service) Audit(who Caller, name string, arguments [][]byte) {
	text := bytes.ToValidUTF8(bytes.Join(arguments, []byte(" ")), []byte("?"))
	text = text[:min(len(text), auditedBytes)]
	s.logger.Info("an operator's command", "part", "audit", "user", who.Account.Name,
		"client", who.Address.String(), "command", name, "arguments", string(text))
}
