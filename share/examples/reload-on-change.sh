#!/bin/sh
# Keeps a file equal to the value of a key, and runs a program at each change. If the key is deleted, the file stays:
# reload-on-change.sh web/config /etc/web.conf systemctl reload web
# Anyone who can write the key can change the file. If the queens listen on loopback, that is every local user.
# In a unit of systemd, set Restart=always: it ends after 10 s without any queen.
key=${1:?KEY} file=$(realpath -m -- "${2:?FILE}") && shift 2 || exit
exec hive watch --key "$key" --list -- sh -c '
    [ "$HIVE_EVENT" = delete ] && exit; rm -f "$0.new"; [ -e "$0" ] || : >"$0"
    (umask 077; cat >"$0.new") && cp --attributes-only --preserve=mode,ownership "$0" "$0.new" && mv -f "$0.new" "$0" && "$@"' "$file" "$@"
