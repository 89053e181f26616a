package resp

import (
	"github.com/coordd/coordd/internal/pause"
	"github.com/coordd/coordd/transport"
)

// optional holds the optional interfaces of Config.Node and Config.Admin. A field is nil if its
// interface is not implemented.
type optional struct {
	asker     transport.Asker
	backer    transport.Backer
	changer   transport.Changer
	counter   transport.Counter
	load      transport.LoadReporter
	streamer  transport.Streamer
	users     transport.UserKeeper
	mover     transport.Mover
	finalizer transport.Finalizer
	syncer    transport.Syncer
	pauses    *pause.Monitor
}

func optionalOf(config Config) (o optional) {
	o.asker, _ = config.Node.(transport.Asker)
	o.backer, _ = config.Node.(transport.Backer)
	o.changer, _ = config.Node.(transport.Changer)
	o.counter, _ = config.Node.(transport.Counter)
	o.load, _ = config.Node.(transport.LoadReporter)
	o.streamer, _ = config.Node.(transport.Streamer)
	o.syncer, _ = config.Node.(transport.Syncer)
	o.mover, _ = config.Admin.(transport.Mover)
	o.users, _ = config.Node.(transport.UserKeeper)
	o.finalizer, _ = config.Admin.(transport.Finalizer)
	if node, ok := config.Node.(pause.Monitored); ok {
		o.pauses = node.Pauses()
	}
	return o
}
