#!/bin/sh
# Saves a backup and keeps the newest ones, for cron: backup.sh DIRECTORY [NUMBER]
PATH=$PATH:/usr/local/bin # where 'make install' puts hive, and cron does not look
directory=${1:?DIRECTORY} new=$(date +%Y%m%d-%H%M%S-%N).snapshot
own='.*/[0-9]{8}-[0-9]{6}-[0-9]{9}\.snapshot' # other files, and those of other users, neither count nor are removed
find -H "$directory" -maxdepth 1 -user "$(id -u)" -regextype posix-extended -regex "$own\.[0-9]+\.part" -mmin +60 -delete # of killed ones
hive snapshot save "$directory/$new" || exit
find -H "$directory" -maxdepth 1 -user "$(id -u)" -regextype posix-extended -regex "$own" ! -name "$new" |
    sort | head -n "-$((${2:-7} - 1))" | xargs -r -d '\n' rm --
