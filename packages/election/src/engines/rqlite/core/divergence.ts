/**
 * Signs that a node's database differs from the others'. rqlite carries on when SQLite fails to apply an entry, and
 * never compares its nodes.
 */
import type { Unchecked } from "../../../EngineReading.ts"
import { fewOf, listed } from "../../diagnosis/core/names.ts"
import { differingReplicas, readBytesMax } from "../../raft/core/replicaComparison.ts"
import { namesOf } from "../../raft/core/wording.ts"
import { currentOf, type RqliteFacts, type RqliteRunning, type RqliteView } from "./RqliteFacts.ts"

/** Polls that it takes to see errors rise twice. */
const pollsMin = 4

/** Whether more answers are needed to tell a difference from answers that were given at different times. */
export const mayDiverge = (view: RqliteView): boolean => {
  const current = currentOf(view)
  const polls = Math.min(...current.map(({ last }) => last.looks.count))
  const errors = new Set(current.flatMap(({ last }) => last.counters?.statementErrors ?? []))
  const isAtOnePosition = new Set(current.map(({ last }) => last.log?.applied)).size === 1
  const isAtRest = isAtOnePosition && current.every(({ first, last }) => first.log?.applied === last.log?.applied)
  if (polls < pollsMin && (errors.size > 1 || (!isAtRest && sizesApart(current).length > 0))) return true
  return polls < 2 && oddSizes(current).length > 0
}

/** Each node runs ANALYZE by itself, which adds a few pages. */
const pagesTolerated = 8

const pagesOf = ({ last }: RqliteRunning): number => last.health?.database?.usedPages ?? 0

/**
 * The smaller side, if nodes at one position of the log use different numbers of pages. Each node runs VACUUM at its
 * own time.
 */
export const oddSizes = (members: ReadonlyArray<RqliteRunning>): ReadonlyArray<RqliteRunning> => {
  const compared = members.filter((member) => pagesOf(member) > 0 && member.last.health?.vacuums === false)
  if (new Set(compared.map(({ last }) => last.log?.applied)).size > 1) return []
  const sizes = compared.map(pagesOf).toSorted((a, b) => a - b)
  const median = sizes[Math.floor(sizes.length / 2)] ?? 0
  return compared.filter((member) => Math.abs(pagesOf(member) - median) > pagesTolerated + median / 100)
}

const sizesApart = (members: ReadonlyArray<RqliteRunning>) => {
  const sizes = members
    .flatMap((member) => {
      const { health, pages } = member.last
      return pages === undefined || health?.vacuums !== false ? [] : [{ member, ...pages }]
    })
    .toSorted((a, b) => a.min - b.min)
  const usual = sizes[Math.floor(sizes.length / 2)]
  return usual === undefined
    ? []
    : sizes
        .filter(({ max, min }) => Math.max(usual.min - max, min - usual.max) > pagesTolerated + usual.max / 100)
        .map(({ member }) => ({ odd: member, usual: usual.member }))
}

const hasReached = (one: RqliteRunning, other: RqliteRunning): boolean =>
  (one.last.health?.fsmIndex ?? 0) > (other.first.health?.fsmIndex ?? Infinity)

/**
 * Under constant writes no two responses share a position. But nodes that pass through the same part of the log pass
 * through the same sizes.
 */
export const oddSizesUnderWrites = (members: ReadonlyArray<RqliteRunning>): ReadonlyArray<RqliteRunning> =>
  sizesApart(members.filter(({ last }) => last.looks.count >= pollsMin))
    .filter(({ odd, usual }) => hasReached(odd, usual) && hasReached(usual, odd))
    .map(({ odd }) => odd)

const pageBytes = 4096

/** Whether its database is small enough to be read. */
export const isSmall = (member: RqliteRunning): boolean =>
  member.last.health !== undefined && pagesOf(member) * pageBytes <= readBytesMax

const soundOf = ({ data = [] }: RqliteFacts) =>
  data.filter(({ isDamaged, refusesCheck = false }) => (isDamaged === undefined ? refusesCheck : !isDamaged))

/** Versions of SQLite differ in how they print a real number. */
const isComparable = (facts: RqliteFacts, part: "rows" | "values"): boolean =>
  soundOf(facts).every((reading) => reading[part] !== undefined) &&
  (part === "rows" || new Set(facts.running.map(({ last }) => last.version)).size === 1)

/**
 * The columns that each node fills in by itself. A restart makes them differ, because the node applies its log later
 * than the others.
 */
const computedColumns = ({ data = [] }: RqliteFacts): ReadonlyArray<string> => [
  ...new Set(data.flatMap(({ computed = [] }) => computed))
]

/**
 * The columns and tables in which sound nodes may differ. That is so for the derived ones only once a computed column
 * does.
 */
export const varyingParts = (facts: RqliteFacts): ReadonlyArray<string> => {
  const { data = [] } = facts
  const computed = computedColumns(facts)
  const areEqual = isComparable(facts, "values") && differingComputed(facts).length === 0
  return areEqual ? computed : [...computed, ...data.flatMap(({ derived = [] }) => derived)]
}

/** The computed columns whose values differ. */
export const differingComputed = (facts: RqliteFacts): ReadonlyArray<string> =>
  computedColumns(facts).filter((column) => new Set(soundOf(facts).map(({ values }) => values?.get(column))).size > 1)

/**
 * The nodes whose counts of rows or digests of columns differ, with the first table or column that does. It leaves out
 * the `ignored` ones.
 */
export const differingData = (facts: RqliteFacts, part: "rows" | "values", ignored: ReadonlyArray<string> = []) => {
  const sound = isComparable(facts, part) ? soundOf(facts).toSorted((a, b) => (a.name < b.name ? -1 : 1)) : []
  const skipped = new Set(ignored)
  const partOf = (name: string | undefined) =>
    new Map([...(sound.find((reading) => reading.name === name)?.[part] ?? [])].filter(([key]) => !skipped.has(key)))
  const digests = sound.map(({ name }) => ({ name, value: JSON.stringify([...partOf(name)]) }))
  return differingReplicas(facts, digests).map(({ members, others }) => {
    const few = partOf(members[0])
    const many = partOf(others[0])
    return {
      members,
      others,
      key: [...many.keys(), ...few.keys()].find((key) => few.get(key) !== many.get(key))
    }
  })
}

/** What the reading of the data has left out. */
export const uncompared = (facts: RqliteFacts): ReadonlyArray<Unchecked> => {
  const unchecked = facts.data?.filter(({ isDamaged }) => isDamaged === undefined) ?? []
  const refusing = namesOf(unchecked.filter(({ refusesCheck }) => refusesCheck === true))
  const unread = facts.running.filter(({ name }) => namesOf(unchecked).includes(name) && !refusing.includes(name))
  const pages = {
    what: `whether the SQLite file of ${listed(refusing)} is corrupt`,
    needs: "PRAGMA quick_check on a backup of each node, since rqlite refuses it in a query from 10.11.2 on",
    missesComparison: false
  }
  const what = `whether the SQLite file of ${listed(namesOf(unread))} is corrupt, or has other rows than the rest`
  const files = unread.some(isSmall)
    ? { what, needs: "a response in time; with authentication, also the permission query" }
    : {
        what,
        needs: "at most 100 MB, or else PRAGMA quick_check and your own queries with level=none",
        isLimit: true
      }
  const rows = isComparable(facts, "rows")
    ? {
        what: `whether rows have the same values on all nodes${isComparable(facts, "values") ? ", beyond a checksum of each table's first rows" : ""}`,
        needs: "your own queries with level=none",
        isLimit: true,
        ...(!isComparable(facts, "values") && { missesComparison: true })
      }
    : {
        what: "whether the nodes' rows are equal",
        needs: "a pause between two writes, and counts that end in time"
      }
  const computed = computedColumns(facts)
  const drift = {
    what: `whether the values of ${fewOf(computed)} stay equal: each node computes them by itself, so a restart can make them differ`,
    needs: "values from your client, instead of ones that SQLite computes",
    missesComparison: false
  }
  return [
    ...(unread.length === 0 ? [] : [files]),
    ...(refusing.length === 0 ? [] : [pages]),
    ...(soundOf(facts).length > 1 ? [rows, ...(computed.length === 0 ? [] : [drift])] : [])
  ]
}
