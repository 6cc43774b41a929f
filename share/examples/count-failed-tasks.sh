#!/bin/sh
# Prints how many tasks have failed, for monitoring. The exit status tells whether the number is known.
# Name the cluster with HIVE_CONNECT, or with HIVE_CLUSTER if a launcher runs it.
tasks=$(hive tasks --state failed) || exit
printf '%s\n' "$tasks" | tail -n +2 | wc -l
