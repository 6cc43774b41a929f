#!/bin/sh
# Prints the address of the leader. The exit status is 3 if there is none.
status=$(hive status) || exit
printf '%s\n' "$status" | awk '$2 == "LEADER" { print $1 }'
