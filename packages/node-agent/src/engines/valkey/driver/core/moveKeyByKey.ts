/**
 * The shell function that moves given slots between servers without atomic migration. `--cluster reshard` cannot: it
 * chooses the slots itself.
 */
import { closeOpenSlots } from "./clusterView.ts"

/** Slots that are open at once. A client process for each slot would take minutes. */
const batchSlots = 50

const requireLogin = `: "\${MIGRATE_AUTH?the source logs in to the target: set it to AUTH PASSWORD, or to AUTH2 USER PASSWORD}"\n`

/**
 * Defines `move_slots`. With `--csv` the client quotes keys as it reads them, so any bytes survive the shell. The
 * client's exit code says little, so replies are counted. A source that has lost its last slot is a replica, and
 * refuses the last `SETSLOT`.
 */
export const moveKeyByKey = (client: string, needsLogin: boolean): string =>
  (needsLogin ? requireLogin : "") +
  String.raw`# move_slots FROM_HOST FROM_PORT FROM_ID TO_HOST TO_PORT TO_ID FIRST LAST [FIRST LAST ...]
move_slots() (
  from_host=$1 from_port=$2 from_id=$3 to_host=$4 to_port=$5 to_id=$6; shift 6
  at_source() { ${client} -h "$from_host" -p "$from_port" "$@"; }
  at_target() { ${client} -h "$to_host" -p "$to_port" "$@"; }
  each() { for slot in $slots; do echo "CLUSTER $1 $slot $2"; done; }
  set_slots() {
    each SETSLOT "$2" | $1 --pipe 2>&1 | awk -v count="$count" '
      /^errors: / { done = $4 == count } /^[A-Z]+ / && !/SETSLOT only with/ && !failed++ { print } END { exit failed || !done }' >&2
  }
  migrate() {
    sed -nE '/^"/s/("([^"\\]|\\.)*"),?/\1 /gp' | while read -r names; do
      printf '%s\n' "MIGRATE $to_host $to_port '' 0 60000 ${"$"}{MIGRATE_AUTH-} KEYS $names"
    done | at_source --csv | awk '!/^"(OK|NOKEY)"$/ && !failed++ { print } END { exit failed || !NR }' >&2
  }
  fail() { echo "slots did not move to $to_host:$to_port; to close any that are open, ${closeOpenSlots(client, "$from_host:$from_port")}" >&2; exit 1; }
  while [ $# -gt 0 ]; do seq "$1" "$2"; shift 2; done | xargs -n ${batchSlots} | while read -r slots; do
    set -- $slots; count=$#
    set_slots at_target "IMPORTING $from_id" && set_slots at_source "MIGRATING $to_id" || fail
    until keys=$(each GETKEYSINSLOT 100 | at_source --csv; echo end); [ "$(printf '%s\n' "$keys" | grep -c '^$')" = "$count" ]; do
      printf '%s\n' "$keys" | migrate || fail
    done
    set_slots at_target "NODE $to_id" && set_slots at_source "NODE $to_id" || fail
  done
)`
