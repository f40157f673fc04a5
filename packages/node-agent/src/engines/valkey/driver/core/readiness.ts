/** A primary gets slots only when it can serve them as their source does. */
import type { PrimaryView } from "./clusterView.ts"
import { clientOf, addressFlags } from "./commandLine.ts"
import { readsDataOf } from "./settings.ts"

/** Why a primary gets no slots from some shards. */
export interface SlotWait {
  /** The shard that waits. */
  readonly shard: string
  /** The shards whose slots it cannot take. */
  readonly sources: ReadonlyArray<string>
  readonly lacks: "version" | "modules" | "functions" | "replica"
  /** Whether it has no slots at all. */
  readonly isEmpty: boolean
  /** The cause and the remedy. */
  readonly sentence: string
}

/** Which primaries cannot take slots. */
export interface Readiness {
  readonly waits: ReadonlyArray<SlotWait>
  /** What could not be compared, with the right that it takes; one sentence each. */
  readonly unchecked: ReadonlyArray<string>
}

/** A primary, with what its view does not say. */
export interface Candidate extends Pick<PrimaryView, "address" | "equipment" | "id" | "shard" | "version"> {
  readonly isEmpty: boolean
  /** Whether it joined the cluster less than `newcomerSeconds` ago. */
  readonly isNewcomer: boolean
  /** Replicas that the cluster lists in its shard, working or not. */
  readonly listedReplicas: number
  /** The code of its function libraries by name; undefined when it did not tell. */
  readonly code: ReadonlyMap<string, string> | undefined
}

/**
 * A future replica is an empty primary from `CLUSTER MEET` until `CLUSTER REPLICATE`. A cluster without replicas gives
 * it this long.
 */
export const newcomerSeconds = 60

/** Compares each primary with all others that have slots. */
export const readinessOf = (primaries: ReadonlyArray<Candidate>): Readiness => {
  // Sorted, so that the same server is named each time.
  const sorted = primaries.toSorted((a, b) => a.address.localeCompare(b.address))
  const waits = sorted.flatMap((target) => {
    const sources = sorted.filter((source) => source !== target && !source.isEmpty)
    return checks.flatMap(([lacks, check]) => {
      const unmet = sources.flatMap((source) => {
        const reason = check(target, source, sources)
        return reason === undefined ? [] : [{ source: source.shard, reason }]
      })
      const { address, isEmpty, shard } = target
      return unmet.slice(0, 1).map(({ reason }) => ({
        shard,
        sources: unmet.map(({ source }) => source),
        lacks,
        isEmpty,
        sentence: `${address} gets no slots ${reason}`
      }))
    })
  })
  const isUnchecked = sorted.some(({ code }) => code === undefined)
  return { waits, unchecked: isUnchecked ? [uncheckedCode] : [] }
}

/** Why slots cannot go from one shard to another; undefined when they can. */
export const waitBetween = (waits: ReadonlyArray<SlotWait>, from: string, to: string): SlotWait | undefined =>
  waits.find(({ shard, sources }) => shard === to && sources.includes(from))

const uncheckedCode =
  "only the numbers of function libraries and functions are compared before slots move; grant Coterie's user +function|list to compare their code"

/** Returns the end of the sentence "… gets no slots"; undefined when the target passes. */
type Check = (target: Candidate, source: Candidate, owners: ReadonlyArray<Candidate>) => string | undefined

const checkVersion: Check = ({ version: own }, { address, version }) =>
  readsDataOf(own, version)
    ? undefined
    : `from ${address}: ${own.name} ${own.version} cannot read the data of ${version.name} ${version.version}; upgrade it to that version`

const checkModules: Check = (target, { address, equipment }) => {
  const missing = [...equipment.modules]
    .filter(([name, version]) => (target.equipment.modules.get(name) ?? -1) < version)
    .map(([name, version]) => `${name} (version ${version})`)
  return missing.length === 0
    ? undefined
    : `from ${address}: it lacks the module ${missing.join(" and ")}; add loadmodule to its configuration, or run MODULE LOAD there`
}

const checkFunctions: Check = (target, source) => {
  const missing = missingLibraries(target, source)
  if (missing === undefined) return undefined
  const client = clientOf(source.version)
  return (
    `from ${source.address}: it lacks ${missing}; to copy the libraries: ` +
    `${client} ${addressFlags(source.address)} -D '' --raw FUNCTION DUMP | ${client} ${addressFlags(target.address)} -X dump FUNCTION RESTORE dump REPLACE`
  )
}

const missingLibraries = (target: Candidate, source: Candidate): string | undefined => {
  if (source.code === undefined || target.code === undefined) {
    const own = target.equipment
    const needed = source.equipment
    return own.libraries < needed.libraries || own.functions < needed.functions
      ? `some of the function libraries there (it has ${own.functions} of ${needed.functions} functions)`
      : undefined
  }
  const [name] = [...source.code].find(([library, code]) => target.code?.get(library) !== code) ?? []
  if (name === undefined) return undefined
  return `${target.code.has(name) ? "that server's version of " : ""}the function library ${name}`
}

const checkReplica: Check = (target, _, owners) => {
  if (hasReplica(target)) return undefined
  const overrule = "coterie rebalance apply --allow-no-replica"
  const alone = owners.filter((owner) => !hasReplica(owner))
  const expectsReplicas = target.isEmpty
    ? [target, ...owners].some(({ listedReplicas }) => listedReplicas > 0)
    : 2 * alone.length < owners.length
  const [lacking] = target.isEmpty && target.listedReplicas === 0 ? alone : []
  if (lacking !== undefined && (expectsReplicas || target.isNewcomer))
    return (
      `${expectsReplicas ? "" : `in its first ${newcomerSeconds} s `}while ${lacking.address} has no replica; to make it that replica: ` +
      `${clientOf(target.version)} ${addressFlags(target.address)} CLUSTER REPLICATE ${lacking.id}; to give it slots now: ${overrule}`
    )
  if (!expectsReplicas) return undefined
  return target.listedReplicas > 0
    ? `until its replica is in sync; to go on without: ${overrule}`
    : `until it has a replica, as other shards do: run CLUSTER REPLICATE ${target.id} on a new server; to go on without: ${overrule}`
}

/** A backup tool may follow a primary too, but it cannot take over. */
const hasReplica = ({ equipment, listedReplicas }: Candidate): boolean => equipment.replicas > 0 && listedReplicas > 0

const checks = [
  ["version", checkVersion],
  ["modules", checkModules],
  ["functions", checkFunctions],
  ["replica", checkReplica]
] as const
