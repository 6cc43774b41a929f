#!/bin/sh
# Start this on several machines: one of them runs the program, and another one takes over if that fails.
: "${1:?PROGRAM}"
exec hive elect "$(basename "$1")" -- "$@"
