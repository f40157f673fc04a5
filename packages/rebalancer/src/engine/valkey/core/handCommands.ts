/** The command lines with which a person moves slots by hand: what a server's version offers. */
import type { PrimaryView } from "./clusterView.ts"
import { routeOf, type SlotMove } from "./cutJobs.ts"
import { parseAddress } from "./replies.ts"
import { migrationOf } from "./settings.ts"
import { toRanges } from "./slots.ts"

/**
 * One line of shell for each pair of shards, after a comment with the `risk` of lost writes if there is one. A line ends when its slots have moved,
 * and ends the script when they have not. Run the lines one after another: Valkey 9.1 can stall or crash when two primaries exchange slots at
 * once. Servers that move slots key by key get `--cluster reshard`, which moves as many slots as planned, but chooses the lowest ones of the source.
 */
export const handCommands = (
  primaries: ReadonlyArray<PrimaryView>,
  moves: ReadonlyArray<SlotMove>,
  risk?: string
): ReadonlyArray<string> => {
  const leaders = new Map(primaries.map((node) => [node.shard, node]))
  const pairs = Map.groupBy(moves, routeOf)
  const lines = [...pairs.values()].flatMap((group) => {
    const [source, target] = [leaders.get(group[0]?.from ?? ""), leaders.get(group[0]?.to ?? "")]
    if (source === undefined || target === undefined) return []
    const slots = group.map(({ slot }) => slot).toSorted((left, right) => left - right)
    return [commandFor(source, target, slots)]
  })
  if (risk === undefined || lines.length === 0) return lines
  return [`# WARNING: ${risk.replaceAll(/\s+/g, " ")}`, ...lines]
}

const commandFor = (source: PrimaryView, target: PrimaryView, slots: ReadonlyArray<number>): string => {
  const tool = source.version.name === "Valkey" ? "valkey-cli" : "redis-cli"
  const [atSource, atTarget] = [source, target].map((node) => `${tool} -e ${at(node)}`)
  const ranges = toRanges(slots)
    .map(({ first, last }) => `${first} ${last}`)
    .join(" ")
  // A migration is atomic, and a server lists only the slots that it owns.
  const hasArrived = `${atTarget} CLUSTER SLOT-STATS SLOTSRANGE ${slots[0]} ${slots[0]} | grep -q key-count`
  const fail = `echo ${quote(`the slots did not move from ${source.address} to ${target.address}`)} >&2; exit 1`
  switch (migrationOf(source.version)) {
    case "source":
      return (
        `${atSource} CLUSTER MIGRATESLOTS SLOTSRANGE ${ranges} NODE ${quote(target.id)} || exit 1; ` +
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
      return (
        `${tool} --cluster reshard ${quote(source.address)} --cluster-from ${quote(source.id)} --cluster-to ${quote(target.id)} ` +
        `--cluster-slots ${slots.length} --cluster-yes || exit 1`
      )
  }
}

/** Succeeds if the list of migrations that it reads has one in another state than these. */
const hasStateBut = (ends: string): string => `grep -A1 '^state$' | grep -qvE '^(--|state|${ends})$'`

const at = ({ address }: PrimaryView): string => {
  const { host, port } = parseAddress(address)
  return `-h ${quote(host)} -p ${port}`
}

/** A server may announce any text as its host. */
const quote = (word: string): string =>
  /^[\w.:-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`
