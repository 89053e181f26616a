#!/bin/bash
# Runs COMMAND in a temporary Kubernetes cluster with real kubelets, and returns its exit code.
#
#   COORDD=BINARY [COORDD_OLD=BINARY] [NODES=3] [LIMIT=SECONDS] cluster.sh COMMAND...
#
# It needs root, cgroup v1, static binaries, and the programs of ".ci/setup kubelets". The images
# are localhost/coordd:new, localhost/coordd:old and localhost/busybox:1. $K is its directory.
#
# Stand-ins: dns.py for CoreDNS, and directories for network volumes. The machines share one network
# stack and one kube-proxy. Nothing enforces a NetworkPolicy.
#
# The cluster has no route out, sees only its own processes and cgroups, and has the root file
# system read-only apart from /tmp.
set -euo pipefail
self=$(realpath "$0") NODES=${NODES:-3}
deploy=$(realpath "${self%/*}/../../../deploy")
controllers="cpu cpuacct cpuset memory devices freezer blkio pids"

if [ $$ != 1 ] || [ -z "${K:-}" ]; then
  [ -d /sys/fs/cgroup/memory ] || { echo "cluster.sh needs cgroup v1"; exit 2; }
  K=$(mktemp -d /tmp/kube.XXXXXX) groups=()
  export K
  trap 'for g in "${groups[@]}"; do find "$g" -depth -type d -delete; done; rm -rf "$K"' EXIT
  for c in $controllers; do
    g=/sys/fs/cgroup/$c$(sed -n "s/^[0-9]*:$c://p" /proc/self/cgroup)/${K##*/}
    mkdir "$g"
    groups+=("$g")
    case $c in
      cpu) echo 4096 >"$g/cpu.shares" ;; # some thirty processes would otherwise weigh as one
      cpuset)
        for f in cpus mems; do cat "$g/../cpuset.$f" >"$g/cpuset.$f"; done
        echo 1 >"$g/cgroup.clone_children"
        ;;
    esac
  done
  (
    for g in "${groups[@]}"; do echo $BASHPID >"$g/cgroup.procs"; done
    exec unshare --net --mount --pid --uts --ipc --cgroup --kill-child --mount-proc \
      bash "$self" "$@"
  )
  exit
fi

# cover FILE TEXT hides a file behind one with that text.
cover() {
  local file
  file=$(mktemp -p "$K")
  chmod 644 "$file"
  echo "$2" >"$file"
  mount --bind "$file" "$1"
}
start() { "$@" >>"$K/log/$1${node:-}" 2>&1 & }
retry() {
  for _ in {1..180}; do "$@" &>"$K/log/retry" && return; sleep 1; done
  tail -n5 "$K"/log/*
  exit 2
}

# Confinement.
mount --bind /tmp /tmp
cd "$K"
mkdir log work bin cni
umount --recursive /sys
mount -t sysfs -o ro sysfs /sys
mount -t tmpfs tmpfs /sys/fs/cgroup
for c in $controllers; do mount --mkdir -t cgroup -o "$c" cgroup "/sys/fs/cgroup/$c"; done
mount --bind /proc/sys /proc/sys
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,ro /proc/sys
# A kubelet writes these settings of the host unless it finds these values.
for s in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  cover "/proc/sys/${s%=*}" "${s#*=}"
done
mount --bind /dev/null /dev/kmsg
for d in /run /var/lib /var/tmp /var/cache /dev/shm; do mount -t tmpfs tmpfs $d; done
cover /etc/resolv.conf 'nameserver 10.244.0.1
search default.svc.cluster.local svc.cluster.local cluster.local
options ndots:5'
cover /etc/hosts '127.0.0.1 localhost admin'
hostname admin
mount -o remount,bind,ro /
ip link set lo up
ip link add pods address 02:00:00:00:00:01 type bridge
ip address add 10.244.0.1/16 dev pods
ip link set pods up
ip route add 10.96.0.0/24 dev pods
unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY "${!HELM_@}"
export HOME=$K KUBECONFIG=$K/kubeconfig

# The control plane.
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=api -addext subjectAltName=IP:10.244.0.1 \
  -keyout api.key -out api.pem 2>/dev/null
echo test,test,test,system:masters >tokens
install -m600 /dev/stdin kubeconfig <<END
apiVersion: v1
kind: Config
current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
clusters:
  - {name: c, cluster: {server: "https://10.244.0.1:6443", certificate-authority: $K/api.pem}}
users: [{name: u, user: {token: test}}]
END
start etcd --data-dir /run/etcd
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address 10.244.0.1 \
  --service-cluster-ip-range 10.96.0.0/24 --tls-cert-file api.pem --tls-private-key-file api.key \
  --service-account-issuer test --service-account-key-file api.pem \
  --service-account-signing-key-file api.key --token-auth-file tokens \
  --kubelet-preferred-address-types InternalIP
retry kubectl get --raw /readyz
start kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 \
  --root-ca-file api.pem --flex-volume-plugin-dir /run/flex
start kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
start python3 "${self%/*}/dns.py"

# image TAG DOCKERFILE writes an archive that every machine imports.
image() {
  buildah --storage-driver vfs build -q --isolation chroot --cni-config-dir /run/buildah \
    -f "$2" -t "localhost/$1" context >/dev/null
  buildah --storage-driver vfs push -q "localhost/$1" "docker-archive:${1/:/-}.tar:localhost/$1"
}
mkdir -p context/{dist/image/amd64,deploy,bin}
cp -r "$deploy/container" context/deploy
for v in "new=$COORDD" ${COORDD_OLD:+"old=$COORDD_OLD"}; do
  cp "${v#*=}" context/dist/image/amd64/coordd
  image "coordd:${v%%=*}" context/deploy/container/Dockerfile
done
cp "$(command -v busybox)" context/bin
printf 'FROM scratch\nCOPY bin /bin\nCMD ["/bin/busybox", "sleep", "1d"]\n' >context/busybox
image busybox:1 context/busybox

# The machines.
cat >cni/pods.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{
  "type": "bridge", "bridge": "pods", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "subnet": "10.244.0.0/16", "dataDir": "$K/ipam"}}]}
END
cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.zfs",
  "io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/busybox:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "$K/cni"}
END
cat >kubelet.yaml <<END
---
{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration,
 clusterDNS: [10.244.0.1], clusterDomain: cluster.local, resolvConf: "",
 authentication: {anonymous: {enabled: true}, webhook: {enabled: false}},
 authorization: {mode: AlwaysAllow}, healthzPort: 0, oomScoreAdj: 0, failSwapOn: false,
 volumePluginDir: /run/flex, imageGCHighThresholdPercent: 100,
 evictionHard: {memory.available: 1Mi}, localStorageCapacityIsolation: false}
END
machine() {
  for d in lib log; do mkdir -p "m$node/$d"; mount --bind "m$node/$d" /var/$d; done
  mount -t tmpfs tmpfs /run
  hostname "m$node"
  for c in /sys/fs/cgroup/*; do mkdir "$c/m$node"; done
  start containerd --config containerd.toml
  for t in *.tar; do retry ctr --namespace k8s.io images import "$t"; done
  start kubelet --config kubelet.yaml --kubeconfig kubeconfig --node-ip 10.244.0.1 \
    --port $((10300 + node)) --cgroup-root "/m$node" \
    --node-labels topology.kubernetes.io/zone=z$((node % 3))
  echo $! >"m$node/kubelet.pid"
}
for i in $(seq "$NODES"); do
  node=$i unshare --mount --uts bash -ec "$(declare -f start retry machine); machine" &
done

kubectl create -f - >/dev/null <<END
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner,
 metadata: {name: disk, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}
END
for i in {1..40}; do
  mkdir -p "volumes/v$i/lost+found"
  echo "---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: v$i}, spec: {storageClassName: disk,
 capacity: {storage: 10Gi}, accessModes: [ReadWriteOnce], local: {path: $K/volumes/v$i},
 nodeAffinity: {required: {nodeSelectorTerms: [
   {matchExpressions: [{key: kubernetes.io/os, operator: Exists}]}]}}}}"
done | kubectl create -f - >/dev/null
retry kubectl wait --for condition=Ready $(seq -f node/m%g "$NODES")
start kube-proxy --kubeconfig kubeconfig --hostname-override m1 --oom-score-adj 0 \
  --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 \
  --conntrack-tcp-timeout-close-wait 0
retry kubectl get serviceaccount default
echo "the cluster is up after $SECONDS s" >&2

ln -s "$COORDD" bin/coordd
cp -r "$deploy" work
cd work
PATH=$K/bin:$PATH timeout --foreground "${LIMIT:-900}" "$@"
