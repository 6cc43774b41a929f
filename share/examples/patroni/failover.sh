#!/bin/sh
# Two Patroni nodes with PostgreSQL on a failing etcd. They must keep their primary when etcd's leader is killed,
# demote it when the majority is lost, and have one again afterwards. They use four ports from PORT on.
#
#     launcher run --system etcd --queens 3 -- share/examples/patroni/failover.sh [PORT]
#
# Debian's packages: patroni python3-etcd postgresql
set -eu
: "${ETCDCTL_ENDPOINTS:?run this with launcher run --system etcd}"
port=${1:-5440}
for bin in /usr/lib/postgresql/*/bin; do PATH=$bin:$PATH; done
PGPASSWORD=x$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')
export PGPASSWORD PGHOST=127.0.0.1 PGUSER=postgres PGDATABASE=postgres

work=$(mktemp -d)
pids=
finish() {
    [ "$1" -eq 0 ] || tail -n 30 "$work"/*.log >&2
    for pid in $pids; do kill "$pid" || true; done
    wait
    rm -rf "$work"
}
trap 'finish $?' EXIT
trap 'exit 130' INT TERM

as_user=
if [ "$(id -u)" -eq 0 ]; then # PostgreSQL does not run as root
    chown nobody "$work"
    as_user="setpriv --reuid nobody --regid $(id -g nobody) --clear-groups"
fi

start() {
    cat >"$work/$1.yml" <<END
scope: example
name: pg$1
etcd3: {hosts: "$ETCDCTL_ENDPOINTS"}
restapi:
  listen: 127.0.0.1:$((port + 2 + $1))
  connect_address: 127.0.0.1:$((port + 2 + $1))
  authentication: {username: patroni, password: $PGPASSWORD}
watchdog: {mode: "off"}
bootstrap:
  dcs: {ttl: 25, loop_wait: 1, retry_timeout: 10}
  initdb: [no-sync, no-locale]
postgresql:
  listen: 127.0.0.1:$((port + $1))
  connect_address: 127.0.0.1:$((port + $1))
  data_dir: $work/$1
  pgpass: $work/$1.pgpass
  basebackup: [no-sync, checkpoint: fast]
  parameters: {unix_socket_directories: "", fsync: "off"}
  pg_hba: [host all all 127.0.0.1/32 md5, host replication all 127.0.0.1/32 md5]
  authentication:
    superuser: {username: postgres, password: $PGPASSWORD}
    replication: {username: replicator, password: $PGPASSWORD}
END
    chmod a+r "$work/$1.yml"
    $as_user env -C "$work" HOME="$work" patroni "$1.yml" >"$work/$1.log" 2>&1 &
    pids="$pids $!"
}

sql() { psql -XAt -p $((port + $1)) -c "$2" 2>/dev/null; }
is_primary() { [ "$(sql "$1" 'select pg_is_in_recovery()')" = f ]; }
is_standby() { [ "$(sql "$1" 'select pg_is_in_recovery()')" = t ]; }
has_primary() { is_primary 0 || is_primary 1; }
renewals() { grep -c 'the leader with the lock' "$work/0.log" || true; }
has_renewed() { [ "$(renewals)" -ge "$1" ]; }

await() {
    for _ in $(seq 180); do
        ! "$@" || return 0
        sleep 0.5
    done
    echo "timeout: $*" >&2
    exit 1
}

command -v patroni >/dev/null || { echo "install patroni, python3-etcd and postgresql" >&2 && exit 1; }
start 0
await has_renewed 1
start 1
await is_standby 1
started=$(sql 0 'select pg_postmaster_start_time()')
echo "pg0 is the primary, and pg1 its standby"

await launcher kill --quiet leader # there is none during an election
await has_renewed $(($(renewals) + 3))
is_primary 0
[ "$(sql 0 'select pg_postmaster_start_time()')" = "$started" ] # a demotion restarts it
echo "etcd's leader was killed: pg0 is still the primary"

await launcher kill --quiet leader
await is_standby 0
await is_standby 1
echo "etcd has lost its majority: pg0 is demoted"

launcher restart --quiet all
await has_primary
echo "etcd is back: there is a primary again"
