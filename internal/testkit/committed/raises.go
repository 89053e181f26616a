package committed

import "encoding/json"

// followRaises applies the raises of an entry to the expected token base. They act after the
// entry's grants, and never lower the base.
func (j *judge) followRaises(entry Entry) {
	for _, raw := range entry.Commands {
		var raise struct {
			Kind  string `json:"kind"`
			Above int64  `json:"above"`
			Reply struct {
				Status string `json:"status"`
			} `json:"reply"`
		}
		err := json.Unmarshal(raw, &raise)
		if err == nil && raise.Kind == "raise_tokens" && raise.Reply.Status == "OK" {
			j.base = max(j.base, raise.Above-int64(entry.Index))
		}
	}
}
