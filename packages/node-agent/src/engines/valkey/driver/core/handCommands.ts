/** The command lines for moving slots manually, depending on the server's version. */
import { shellWord } from "@coterie/election/rules"

import type { PrimaryView } from "./clusterView.ts"
import { clientOf, addressFlags } from "./commandLine.ts"
import { routeOf, type SlotMove } from "./cutJobs.ts"
import { moveKeyByKey } from "./moveKeyByKey.ts"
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
