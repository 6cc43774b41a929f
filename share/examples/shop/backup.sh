#!/bin/sh
# Saves the keys of redis on the machine that runs this job: one file for each day of the week.
set -eu
folder=${BACKUPS:-$HOME/shop-backups}
mkdir -p "$folder"
redis-cli -u "redis://${REDIS:-127.0.0.1:6379}" --rdb "$folder/new.rdb"
mv "$folder/new.rdb" "$folder/$(date +%a).rdb"
