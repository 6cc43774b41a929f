#!/bin/sh
# Saves a backup, and keeps the newest ones that have the same owner.
# For cron: HIVE_CONNECT=QUEEN,QUEEN,QUEEN backup.sh DIRECTORY [NUMBER]
PATH=$PATH:/usr/local/bin # where 'make install' puts hive, and cron does not look
dir=${1:?DIRECTORY} number=${2:-7} new=$(date +%Y%m%d-%H%M%S-%N).snapshot own='.*/[0-9]{8}-[0-9]{6}-[0-9]{9}\.snapshot'
case $number in 0* | *[!0-9]*) echo "backup.sh: NUMBER must be 1 or more, without a leading 0" >&2; exit 2 ;; esac
find -H "$dir" -maxdepth 1 -regextype posix-extended -regex "$own\.[0-9]+\.part" -mmin +60 -delete # of killed ones
hive snapshot save "$dir/$new" && owner=$(stat -c %u -- "$dir/$new") || exit # on NFS, it need not be our user
find -H "$dir" -maxdepth 1 -uid "$owner" -regextype posix-extended -regex "$own" ! -name "$new" |
    sort | head -n "-$((number - 1))" | xargs -r -d '\n' rm --
