package canonical

import "github.com/coordd/coordd/fsm/internal/nocopy"

// Arena allocates short strings and lists of one string in chunks. It never reuses memory. A value
// keeps its whole chunk alive, so values that are kept for long should be copied. The zero Arena is
// ready for use.
type Arena struct {
	text  []byte
	lists []string
}

const (
	textChunkBytes = 2048
	listsPerChunk  = 32
)

// String returns a copy of data.
func (a *Arena) String(data []byte) string {
	if len(data) == 0 || len(data) > textChunkBytes/8 {
		return string(data)
	}
	if len(a.text)+len(data) > cap(a.text) {
		a.text = make([]byte, 0, textChunkBytes)
	}
	a.text = append(a.text, data...)
	return nocopy.String(a.text[len(a.text)-len(data):])
}

func (a *Arena) list() []string {
	if len(a.lists) == 0 {
		a.lists = make([]string, listsPerChunk)
	}
	list := a.lists[:1:1]
	a.lists = a.lists[1:]
	return list
}
