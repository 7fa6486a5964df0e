#!/bin/sh
# Creates or updates the schedule. Further options, such as --dry-run, go to sparkd submit.
set -eu
cd "$(dirname "$0")"

exec sparkd submit --schedule "0 2 * * *" --time-zone Europe/Berlin --name shop \
  --timeout 3h --retries 1 --disconnect-timeout 2m --notify ops "$@" \
  --project . -m shop.daily -- --data "${SHOP_DATA:-/srv/shared/data/shop}" --day '{scheduled_date-1}'
