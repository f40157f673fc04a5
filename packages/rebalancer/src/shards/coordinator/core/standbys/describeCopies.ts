/** The copies of a kind for operators: where they are, how old, what loads, and what a move waits for. */

import { type copyRole, copyState } from "../../../core/copyMessages.ts"
import type { CoordinatorState } from "../coordinatorState.ts"
import { conditionOf } from "../hostCondition.ts"
import { ownerOfShard, type KindHost } from "../kindState.ts"
import { rolesAt } from "./copyRoles.ts"
import { copySettings, isLoadedAt, movesTo, stateAt, type StatefulKind } from "./kindCopies.ts"

/** How far a copy has come; a `waiting` one has not had its turn to load. */
type StateName = "waiting" | "loading" | "failing" | "behind" | "warm"

export interface CopyStanding {
  readonly node: string
  readonly zone?: string
  readonly role: Exclude<keyof typeof copyRole, "none">
  readonly state: StateName
  readonly ageMs?: number
  readonly lastError?: string
}

const stateNames: Readonly<Record<string, StateName>> = {
  [copyState.loading]: "loading",
  [copyState.failing]: "failing",
  [copyState.behind]: "behind",
  [copyState.warm]: "warm"
}

const stateNameAt = (host: KindHost, shard: number): StateName => stateNames[stateAt(host, shard)] ?? "waiting"

/** A list for operators names so many moves, and so many errors. */
const listedMax = 20

/** The copies of all shards in figures, with the first few moves that wait and the first few errors. */
export const describeCopies = (state: CoordinatorState, kind: StatefulKind, nowMillis: number) => {
  const { learners, withoutWarmStandby } = kind.copies
  const moves = [...learners].flatMap(([shard, { host, sinceMillis }]) => {
    const owner = ownerOfShard(kind, shard)
    if (owner === undefined || movesTo(kind, shard) === undefined) return []
    const isDrain = conditionOf(state, owner, nowMillis) === "draining"
    const waitedMs = Math.round(nowMillis - sinceMillis)
    return { shard, from: owner.node, to: host.node, state: stateNameAt(host, shard), isDrain, waitedMs }
  })
  const errors = [...kind.hosts.values()].flatMap(({ node, report }) =>
    (report?.copies?.errors ?? []).map(({ lastError, shard }) => ({ shard, node, lastError }))
  )
  return {
    standbys: copySettings(kind).standbys,
    withoutWarmStandby,
    warmingUp: moves.length,
    moves: moves
      .toSorted((one, other) => Number(one.state === "waiting") - Number(other.state === "waiting"))
      .slice(0, listedMax),
    errors: errors.slice(0, listedMax)
  }
}

/** The copies of one host in figures; undefined for a host without state. */
export const describeHostCopies = (state: CoordinatorState, kind: StatefulKind, host: KindHost, nowMillis: number) => {
  if (host.copies === undefined) return undefined
  const counts = { waiting: 0, loading: 0, failing: 0, behind: 0, warm: 0 }
  const roleOf = rolesAt(state, kind, nowMillis)
  for (let shard = 0; shard < kind.settings.shards; shard++)
    if (roleOf(host, shard) !== "none") counts[stateNameAt(host, shard)]++
  const oldestMillis = host.report?.copies?.ages[1]
  return {
    ...counts,
    ...(oldestMillis === undefined ? {} : { oldestAgeMs: oldestMillis + unreachableMillis(state, host, nowMillis) })
  }
}

/** The copies of an unreachable host may have aged for as long as it has been unreachable. */
const unreachableMillis = (state: CoordinatorState, host: KindHost, nowMillis: number): number =>
  conditionOf(state, host, nowMillis) === "suspect" ? Math.round(nowMillis - host.seenAtMillis) : 0

/** Lists the copies of any shard as of one moment, the owner's first. */
export const copiesAt = (
  state: CoordinatorState,
  kind: StatefulKind,
  nowMillis: number
): ((shard: number) => ReadonlyArray<CopyStanding>) => {
  const roleOf = rolesAt(state, kind, nowMillis)
  const standingOf = (host: KindHost, shard: number): ReadonlyArray<CopyStanding> => {
    const role = roleOf(host, shard)
    if (host.copies === undefined || role === "none") return []
    const { ages = [], errors = [] } = host.report?.copies ?? {}
    const at = ages.findIndex((entry, index) => index % 2 === 0 && entry === shard)
    // A report lists the oldest copies, so one that it leaves out is no older than its last.
    const ageMillis = isLoadedAt(host, shard) ? ages.at(at < 0 ? -1 : at + 1) : undefined
    const lastError = errors.find((error) => error.shard === shard)?.lastError
    return [
      {
        node: host.node,
        ...(host.zone === undefined ? {} : { zone: host.zone }),
        role: role === "owner" && kind.owners[shard] !== host.slot ? "spare" : role,
        state: stateNameAt(host, shard),
        ...(ageMillis === undefined ? {} : { ageMs: ageMillis + unreachableMillis(state, host, nowMillis) }),
        ...(lastError === undefined ? {} : { lastError })
      }
    ]
  }
  return (shard) =>
    [...kind.hosts.values()]
      .flatMap((host) => standingOf(host, shard))
      .toSorted((one, other) => Number(other.role === "owner") - Number(one.role === "owner"))
}

/** What a move waits for, as the end of a sentence; undefined unless the shard has a learner. */
export const whatMoveAwaits = (kind: StatefulKind, shard: number, nowMillis: number): string | undefined => {
  const learner = kind.copies.learners.get(shard)
  if (learner === undefined) return undefined
  const progress = {
    waiting: "it is waiting for its turn to load",
    loading: "it is loading",
    failing: "it fails to load",
    behind: "it is catching up",
    warm: undefined
  }[stateNameAt(learner.host, shard)]
  if (progress === undefined || learner.host.copies === undefined) return undefined
  const leftSeconds = Math.max(0, Math.ceil((learner.sinceMillis + copySettings(kind).warmUpMillis - nowMillis) / 1000))
  return `once its copy there is warm; ${progress}, and has ${leftSeconds} s of warmUp left`
}

/** What is unusual about the copies of a shard, in sentences. */
export const explainCopies = (
  state: CoordinatorState,
  kind: StatefulKind,
  shard: number,
  nowMillis: number
): ReadonlyArray<string> => {
  const sentences: Array<string> = []
  const givenUp = kind.copies.givenUp.get(shard)
  if (givenUp !== undefined) {
    const outcome = givenUp.isDrain ? "the drain went on cold" : "the move was given up, and is tried again later"
    sentences.push(`its copy at ${givenUp.host.node} did not get warm within warmUp, so ${outcome}`)
  }
  const wanted = copySettings(kind).standbys
  const standbys = kind.copies.standbys[shard]!
  if (kind.copies.isInformed && standbys.length < wanted)
    sentences.push(
      `it has ${standbys.length} of ${wanted} standbys: no other process can take one; start one, or undrain a node`
    )
  const zone = (movesTo(kind, shard) ?? ownerOfShard(kind, shard))?.zone
  for (const standby of standbys)
    if (zone !== undefined && standby.zone === zone)
      sentences.push(
        `its standby at ${standby.node} is in the owner's zone, ${zone}: no process in another zone can take it`
      )
  for (const { lastError, node } of copiesAt(state, kind, nowMillis)(shard))
    if (lastError !== undefined) sentences.push(`its copy at ${node} is failing; last error: ${lastError}`)
  return sentences
}
