package wire

import "bytes"

// Oversized returns the arguments read so far if Next failed because the request has too many
// arguments or bytes, and nil otherwise. The arguments are valid until the next Fill.
func (r *Requests) Oversized() [][]byte {
	request := r.buffer[r.start:r.end]
	rest := request
	length := func(marker byte) (int64, bool) {
		line, after, whole := bytes.Cut(rest, []byte("\r\n"))
		if !whole || len(line) == 0 || line[0] != marker {
			return 0, false
		}
		rest = after
		n, ok := ParseInteger(line[1:])
		return n, ok && n >= 0
	}
	count, ok := length('*')
	oversized := ok && count > int64(r.limits.Arguments)
	var arguments [][]byte
	for ok && int64(len(arguments)) < count {
		var size int64
		if size, ok = length('$'); !ok {
			break
		}
		oversized = oversized || size > int64(r.limits.RequestBytes-(len(request)-len(rest)))
		if size > int64(len(rest)-2) {
			break
		}
		arguments, rest = append(arguments, rest[:size:size]), rest[size+2:]
	}
	if !oversized {
		return nil
	}
	return arguments
}
