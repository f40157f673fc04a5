/** The command lines for moving slots manually, depending on the server's version. */
import { shellWord } from "@coterie/election/rules"

import { closeOpenSlots, type PrimaryView } from "./clusterView.ts"
import { clientOf, addressFlags } from "./commandLine.ts"
import { routeOf, type SlotMove } from "./cutJobs.ts"
import { parseAddress } from "./replies.ts"
import { migrationOf } from "./settings.ts"
import { toRanges } from "./slots.ts"

/** What the script must say first. */
export interface Cautions {
  /** Why a move could lose writes. */
  readonly risk?: string | undefined
  /** Whether the servers require authentication. */
  readonly needsLogin?: boolean
}

/**
 * A shell script with one line for each pair of shards. A line ends when its slots have moved, and ends the script when
 * they have not. Run the lines one after another: Valkey 9.1 can stall or crash when two primaries exchange slots at
 * once. Lines for servers that move slots key by key call a function, which comes first.
 */
export const handCommands = (
  primaries: ReadonlyArray<PrimaryView>,
  moves: ReadonlyArray<SlotMove>,
  { needsLogin = false, risk }: Cautions = {}
): ReadonlyArray<string> => {
  const leaders = new Map(primaries.map((node) => [node.shard, node]))
  const lines = [...Map.groupBy(moves, routeOf).values()].map((group) => {
    const source = leaders.get(group[0]?.from ?? "")
    const target = leaders.get(group[0]?.to ?? "")
    if (source === undefined || target === undefined)
      return "echo 'a primary of this plan did not answer; make a new plan' >&2; exit 1"
    const slots = group.map(({ slot }) => slot).toSorted((left, right) => left - right)
    return commandFor(source, target, slots)
  })
  const old = primaries.find(
    ({ shard, version }) => migrationOf(version) === "keys" && moves.some(({ from }) => from === shard)
  )
  return [
    ...(risk === undefined || lines.length === 0 ? [] : [`# WARNING: ${risk.replaceAll(/\s+/g, " ")}`]),
    ...(old === undefined ? [] : [moveKeyByKey(clientOf(old.version), needsLogin)]),
    ...lines
  ]
}

const commandFor = (source: PrimaryView, target: PrimaryView, slots: ReadonlyArray<number>): string => {
  const [atSource, atTarget] = [source, target].map(
    ({ address }) => `${clientOf(source.version)} -e ${addressFlags(address)}`
  )
  const ranges = toRanges(slots)
    .map(({ first, last }) => `${first} ${last}`)
    .join(" ")
  // A migration is atomic, and a server lists only the slots that it owns.
  const hasArrived = `${atTarget} CLUSTER SLOT-STATS SLOTSRANGE ${slots[0]} ${slots[0]} | grep -q key-count`
  const fail = `echo ${shellWord(`the slots did not move from ${source.address} to ${target.address}`)} >&2; exit 1`
  switch (migrationOf(source.version)) {
    case "source":
      return (
        `${atSource} CLUSTER MIGRATESLOTS SLOTSRANGE ${ranges} NODE ${shellWord(target.id)} || exit 1; ` +
        `while ${atSource} CLUSTER GETSLOTMIGRATIONS | ${hasStateBut("success|failed|cancelled")}; do sleep 1; done; ` +
        `${hasArrived} || { ${fail}; }`
      )
    case "target":
      // The target tries a failed task again for ever, and the source ends its task a moment after the target.
      return (
        `id=$(${atTarget} CLUSTER MIGRATION IMPORT ${ranges}) || exit 1; ` +
        `while ${atTarget} CLUSTER MIGRATION STATUS ID "$id" | ${hasStateBut("completed|failed|canceled")} || ` +
        `${atSource} CLUSTER INFO | grep -q 'migration_active_tasks:[1-9]'; do sleep 1; done; ` +
        `${hasArrived} || { ${atTarget} CLUSTER MIGRATION CANCEL ID "$id"; ${fail}; }`
      )
    case "keys":
      return `move_slots ${serverWords(source)} ${serverWords(target)} ${ranges} || exit 1`
  }
}

/** Succeeds if the list of migrations that it reads has one in another state than these. */
const hasStateBut = (ends: string): string => `grep -A1 '^state$' | grep -qvE '^(--|state|${ends})$'`

const serverWords = ({ address, id }: PrimaryView): string => {
  const { host, port } = parseAddress(address)
  return `${shellWord(host)} ${port} ${shellWord(id)}`
}

/** Slots that are open at once. A client process for each slot would take minutes. */
const batchSlots = 50

const requireLogin = `: "\${MIGRATE_AUTH?the source logs in to the target: set it to AUTH PASSWORD, or to AUTH2 USER PASSWORD}"\n`

/**
 * Defines the shell function `move_slots`, which moves given slots between servers without atomic migration. `--cluster
 * reshard` cannot: it chooses the slots itself.
 *
 * With `--csv` the client quotes keys as it reads them, so any bytes survive the shell. The client's exit code says
 * little, so replies are counted. A source that has lost its last slot is a replica, and refuses the last `SETSLOT`.
 */
const moveKeyByKey = (client: string, needsLogin: boolean): string =>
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
