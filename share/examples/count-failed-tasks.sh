#!/bin/sh
# Prints how many tasks have failed, for monitoring. The exit status tells whether the number is known.
tasks=$(hive tasks --state failed) || exit
printf '%s\n' "$tasks" | tail -n +2 | wc -l
