#!/bin/sh
# Saves the keys of redis on the machine that runs this job: one file for each day of the week.
set -eu
folder=${BACKUPS:-$HOME/shop-backups}
mkdir -p "$folder"
redis-cli -u "redis://$REDIS" --rdb "$folder/new.rdb"
mv "$folder/new.rdb" "$folder/$(date +%a).rdb"
