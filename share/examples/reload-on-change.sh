#!/bin/sh
# Keeps a file equal to the value of a key, and runs a program at each change:
# reload-on-change.sh web/config /etc/web.conf systemctl reload web
# Whoever can write the key can change the file: if the queens listen on loopback, every user of their machine.
# In a unit of systemd, set Restart=always: it ends after 10 s without any queen.
key=${1:?KEY}; shift
exec hive watch --key "$key" --list -- sh -c '
    [ "$HIVE_EVENT" = delete ] && exit # the file stays
    { [ ! -e "$0" ] || cp -p "$0" "$0.new"; } && cat >"$0.new" && mv "$0.new" "$0" && "$@"' "$@" # cp keeps mode and owner
