// Package platform tests a cluster with the setting voters on a model of a platform, such as ECS or
// an Auto Scaling group, that starts and ends identical instances without an operator.
//
//	go test -tags integration -v ./test/jepsen-lite/platform -parallel 4 -cases death,ecs-deploy
//
// It needs root, ip, nft and HAProxy, strace for -sync-delay, and the Git history for the case
// machine-version. -cases takes the names of cases, or of the sets "events", "guards", "procedures"
// and "endurance". Names that are joined by "+" run one after another on the same cluster. Each
// cluster has its own namespaces, and each case runs once for each value of -naming:
//
//   - With "records", as on ECS, the cluster's name has an address record for each instance. A
//     record outlives its instance by the TTL, and the oldest comes first.
//   - With "balancer", as in an Auto Scaling group, the name is that of the load balancer.
//
// An instance has its own address, host name and volume on the machine's disk. It runs as the
// image's user in a read-only root that has only the program, and gets the bundle of coordd init in
// one variable. The address of an ended instance is silent. The variables, the version of the
// bundle, the timeouts, both health checks, the gate that keeps a new task pending, and the TTL of
// the records come from the template in deploy/aws. HAProxy stands in for the load balancer. The
// model follows the documentation of AWS and the source of its ECS agent, and has not been compared
// with AWS itself.
//
// Throughout a case, coordd lock, a Redis client behind the balancer, a Locker, an election and two
// gossiping workers hold locks, and a rival tries to take them. A case fails if a lock is lost, a
// token does not grow, a node exits by itself or needs SIGKILL, or the container's health check
// would make the platform replace a node. At the end, the members must be the running instances,
// the right number of them must vote, and the cluster must survive the death of its leader.
//
// The logs are kept if a case fails, or in the folder that -logs names.
package platform
