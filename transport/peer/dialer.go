package peer

import (
	"context"

	"github.com/coordd/coordd/internal/dial"
)

// resolve looks up the host of an address, unless the network has its own names. The result may be
// an earlier answer. That is safe, because the handshake checks which node answers.
func (p *Port) resolve(ctx context.Context, address string) (dial.Target, error) {
	if _, tcp := p.config.Network.(TCP); !tcp {
		return dial.Target{Endpoint: address}, nil
	}
	return dial.Default.Resolve(ctx, address)
}
