package wire

import (
	"errors"
	"io"
)

// ReadRaw appends the bytes of one value to a slice without decoding them. It has the same limits
// and errors as [Replies.Read].
func (r *Replies) ReadRaw(to []byte) ([]byte, error) {
	if _, err := r.source.Peek(1); err != nil {
		return to, err
	}
	r.bytesLeft = r.limits.TotalBytes
	r.elementsLeft = r.limits.Elements
	to, err := r.raw(to, 0)
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return to, err
}

func (r *Replies) raw(to []byte, depth int) ([]byte, error) {
	if depth > r.limits.Depth {
		return to, protocolErrorf("a reply is nested deeper than %d", r.limits.Depth)
	}
	line, err := r.line()
	if err != nil {
		return to, err
	}
	if len(line) == 0 {
		return to, protocolErrorf("an empty line where a reply should begin")
	}
	from := len(to)
	to = append(append(to, line...), "\r\n"...)
	kind, text := to[from], to[from+1:len(to)-2]
	perElement := 1
	switch kind {
	case '$', '!', '=':
		return r.rawBlob(to, text)
	case '*', '~', '>':
	case '%', '|':
		perElement = 2
	default:
		return to, nil
	}
	n, err := r.length(text, r.elementsLeft/perElement)
	if err != nil {
		return to, err
	}
	n = max(n, 0) * perElement
	r.elementsLeft -= n
	if kind == '|' {
		n++ // attributes are followed by their value
	}
	for range n {
		if to, err = r.raw(to, depth+1); err != nil {
			return to, err
		}
	}
	return to, nil
}

// rawBlob appends a string of the given length and its trailing CRLF.
func (r *Replies) rawBlob(to, length []byte) ([]byte, error) {
	n, err := r.length(length, min(r.limits.BulkBytes, r.bytesLeft))
	if err != nil || n < 0 {
		return to, err
	}
	r.bytesLeft -= n
	for n += 2; n > 0; {
		from := len(to)
		to = append(to, make([]byte, min(n, 64<<10))...)
		if _, err := io.ReadFull(r.source, to[from:]); err != nil {
			return to, unexpected(err)
		}
		n -= len(to) - from
	}
	return to, nil
}
