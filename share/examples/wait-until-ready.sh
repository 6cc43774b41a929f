#!/bin/sh
# Waits for a leader, and until as many drones answer as the argument says (drained ones count, too).
exec hive wait --drones "${1:-0}" --timeout "${TIMEOUT:-60s}"
