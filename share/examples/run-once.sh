#!/bin/sh
# Runs a program once in the life of the cluster, for example a migration:
# run-once.sh NAME PROGRAM [ARGUMENT...]
: "${1:?NAME}" "${2:?PROGRAM}"
exec hive lock "once/$1" -- sh -c '
    hive get --quiet "once/$0" 2>/dev/null
    case $? in 0) exit 0 ;; 5) ;; *) exit 3 ;; esac # done already; not yet; not known
    "$@" && hive put --quiet "once/$0" "$(hostname)"' "$@"
