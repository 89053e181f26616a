package resp

import "strings"

// absentFromCoordd are the categories and commands of Redis 7.0 that coordd lacks or only refuses.
// Access strings that were written for Redis name them, and such a rule has no effect. Any other
// unknown name is an error, because a mistyped "-name" would leave a command allowed.
var absentFromCoordd = strings.Fields(`
	@bitmap @geo @hyperloglog @stream acl|genpass acl|log append bgrewriteaof bgsave bitcount
	bitfield bitfield_ro bitop bitpos client|pause client|unpause
	cluster|addslotsrange cluster|bumpepoch cluster|count-failure-reports cluster|delslotsrange
	cluster|flushslots cluster|saveconfig cluster|set-config-epoch copy debug dump failover fcall
	fcall_ro function function|delete function|dump function|flush function|help
	function|kill function|list function|load function|restore function|stats geoadd geodist geohash
	geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore
	getbit latency|graph lcs lolwut memory|malloc-stats memory|purge migrate module|load
	module|loadex module|unload move pfadd pfcount pfdebug pfmerge pfselftest psync
	replconf replicaof restore restore-asking save script|debug setbit setrange shutdown slaveof
	sort sort_ro swapdb sync xack xadd xautoclaim xclaim xdel xgroup xgroup|create
	xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|help xgroup|setid xinfo
	xinfo|consumers xinfo|groups xinfo|help xinfo|stream xlen xpending xrange xread xreadgroup
	xrevrange xsetid xtrim`)
