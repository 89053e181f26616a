package traffic

// The scripts of Redis lock clients. Each acts only if the key still has the caller's value.
const (
	// ReleaseScript deletes the key.
	ReleaseScript = ifOwner + `return redis.call("del",KEYS[1])` + otherwise
	// ExtendScript sets the key's TTL to ARGV[2] milliseconds.
	ExtendScript = ifOwner + `return redis.call("pexpire",KEYS[1],ARGV[2])` + otherwise

	ifOwner   = `if redis.call("get",KEYS[1]) == ARGV[1] then `
	otherwise = ` else return 0 end`
)
