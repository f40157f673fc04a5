/** Answers questions about shards from what the coordinator knows. */
import { Result, Struct } from "effect"

import { shardOfKey } from "../core/shardOfKey.ts"
import type { DirectoryAnswer, DirectoryQuestion } from "../model/directoryMessages.ts"
import {
  type ShardArrival,
  type ShardPlace,
  type ShardSelection,
  type ShardSpace,
  ShardsUnknown,
  type ShardWanted
} from "../model/shardReports.ts"
import type { CoordinatorState } from "./core/coordinatorState.ts"
import { describeKind, type HostStanding, listShards, type ShardStanding } from "./core/describeKind.ts"
import { explainShard, reasonOf } from "./core/explainShard.ts"
import type { KindState } from "./core/kindState.ts"
import { isFailing } from "./core/probation.ts"
import { copiesAt, describeCopies, describeHostCopies } from "./core/standbys/describeCopies.ts"
import { isStateful } from "./core/standbys/kindCopies.ts"

export const describeShards = (
  state: CoordinatorState,
  question: DirectoryQuestion,
  nowMillis: number
): Result.Result<DirectoryAnswer, ShardsUnknown> => {
  switch (question._tag) {
    case "Spaces":
      return Result.succeed({
        _tag: "Spaces",
        spaces: namesOf(state).flatMap((name) => summaryOf(state, name, nowMillis) ?? [])
      })
    case "List":
      return list(state, question.selection, nowMillis)
    case "Explain":
      return explain(state, question.wanted, nowMillis)
  }
}

const namesOf = ({ kinds }: CoordinatorState): ReadonlyArray<string> =>
  [...kinds].filter(([, { isRemoved }]) => !isRemoved).map(([name]) => name)

const summaryOf = (state: CoordinatorState, name: string, nowMillis: number): ShardSpace | undefined => {
  const standing = describeKind(state, name, nowMillis)
  const known = state.kinds.get(name)
  if (standing === undefined || known === undefined) return undefined
  const { failing, failingCount, hosts, ...figures } = standing
  return {
    ...figures,
    processes: hosts
      .map((host) => processOf(state, known, host, nowMillis))
      .toSorted((one, other) => (one.node < other.node ? -1 : 1)),
    ...(isStateful(known) ? { copies: describeCopies(state, known, nowMillis) } : {}),
    arrivals: groupArrivals(listShards(state, name, nowMillis)),
    ...(failingCount === 0 ? {} : { failing: { count: failingCount, shards: failing.slice(0, failingMax) } })
  }
}

const processOf = (
  state: CoordinatorState,
  kind: KindState,
  { run, ...standing }: HostStanding,
  nowMillis: number
): ShardSpace["processes"][number] => {
  const host = kind.hosts.get(run)
  const recentCalls = host?.report?.recentCalls
  const copies = host && isStateful(kind) ? describeHostCopies(state, kind, host, nowMillis) : undefined
  return {
    ...standing,
    ...(host && isFailing(kind, host) && { isFailing: true }),
    ...(recentCalls && { recentCalls }),
    ...(host?.zone === undefined ? {} : { zone: host.zone }),
    ...(copies && { copies })
  }
}

/** Describes shards with their copies, if they have state. */
const placesAt = (
  state: CoordinatorState,
  name: string,
  nowMillis: number
): ((standing: ShardStanding) => ShardPlace) => {
  const kind = state.kinds.get(name)
  if (kind === undefined || !isStateful(kind)) return placeOf
  const copiesOf = copiesAt(state, kind, nowMillis)
  return (standing) => ({ ...placeOf(standing), copies: copiesOf(standing.shard) })
}

const failingMax = 20

/** Shards that came within this time of each other came together. */
const togetherMillis = 1000
const arrivalsMax = 10
const shardsNamed = 10

interface Together {
  readonly shards: Array<number>
  /** The one that came last. */
  readonly first: ShardStanding
}

const cameTogether = (one: ShardStanding, other: ShardStanding): boolean =>
  one.owner?.node === other.owner?.node && one.cause === other.cause && other.ageMillis - one.ageMillis < togetherMillis

/** The latest changes of owners, newest first. */
const groupArrivals = (shards: ReadonlyArray<ShardStanding>): ReadonlyArray<ShardArrival> => {
  const groups: Array<Together> = []
  for (const standing of shards.toSorted((one, other) => one.ageMillis - other.ageMillis)) {
    const group = groups.find(({ first }) => cameTogether(first, standing))
    if (group !== undefined) group.shards.push(standing.shard)
    else if (groups.length === arrivalsMax) break
    else groups.push({ shards: [standing.shard], first: standing })
  }
  return groups.map(arrivalOf)
}

const arrivalOf = ({ first, shards }: Together): ShardArrival => {
  const { ageMs, owner, reason } = placeOf(first)
  const numbers = shards.toSorted((one, other) => one - other)
  return {
    ...(owner === undefined ? {} : { owner }),
    count: numbers.length,
    shards: numbers.slice(0, shardsNamed),
    ageMs,
    reason
  }
}

const list = (
  state: CoordinatorState,
  { from, limit, order, space: name }: ShardSelection,
  nowMillis: number
): Result.Result<DirectoryAnswer, ShardsUnknown> => {
  const kind = summaryOf(state, name, nowMillis)
  if (kind === undefined) return unknown(state, name)
  const shards = listShards(state, name, nowMillis)
  const sorted =
    order === "number"
      ? shards
      : order === "newest"
        ? shards.toSorted((one, other) => one.ageMillis - other.ageMillis)
        : sortByHeat(shards, kind)
  return Result.succeed({
    _tag: "Listed",
    listed: { space: kind, shards: sorted.slice(from, from + limit).map(placesAt(state, name, nowMillis)) }
  })
}

/** The largest part of any kind of load first. */
const sortByHeat = (
  shards: ReadonlyArray<ShardStanding>,
  { dimensions, processes }: ShardSpace
): ReadonlyArray<ShardStanding> => {
  const totals = dimensions.map((_, index) => processes.reduce((sum, { loads }) => sum + (loads[index] ?? 0), 0))
  const heat = new Map(
    shards.map(({ loads, shard }) => [
      shard,
      Math.max(0, ...loads.map((load, index) => (load === 0 ? 0 : load / (totals[index] ?? load))))
    ])
  )
  return shards.toSorted((one, other) => (heat.get(other.shard) ?? 0) - (heat.get(one.shard) ?? 0))
}

const explain = (
  state: CoordinatorState,
  { space: wantedKind, which }: ShardWanted,
  nowMillis: number
): Result.Result<DirectoryAnswer, ShardsUnknown> => {
  const names = namesOf(state)
  if (wantedKind === undefined && names.length > 1)
    return Result.fail(new ShardsUnknown({ detail: `say which shards you mean: ${names.join(", ")}` }))
  const name = wantedKind ?? names[0] ?? ""
  const kind = state.kinds.get(name)
  if (kind === undefined) return unknown(state, name)
  const { shards } = kind.settings
  const shard = "key" in which ? shardOfKey(which.key, shards) : which.shard
  const explained = explainShard(state, { space: name, shard }, nowMillis)
  if (explained === undefined)
    return Result.fail(new ShardsUnknown({ detail: `${name} has shards 0 to ${shards - 1}` }))
  return Result.succeed({
    _tag: "Explained",
    explanation: {
      space: name,
      ...placesAt(state, name, nowMillis)(explained),
      sentences: explained.sentences
    }
  })
}

const placeOf = (standing: ShardStanding): ShardPlace => {
  const { ageMillis, failing, loads, next, owner, shard } = standing
  return {
    shard,
    ...(owner === undefined ? {} : { owner: owner.node, token: owner.token }),
    ageMs: Math.round(ageMillis),
    reason: owner === undefined ? whyUnowned(standing) : reasonOf(standing),
    ...(next === undefined ? {} : { next: next.node }),
    loads,
    ...(failing === undefined ? {} : { failing: Struct.omit(failing, ["shard"]) })
  }
}

const whyUnowned = ({ cause }: ShardStanding): string =>
  cause === "first" ? "no process has reported it to this coordinator" : "it has no owner"

const unknown = ({ kinds }: CoordinatorState, name: string) =>
  Result.fail(
    new ShardsUnknown({
      detail:
        kinds.size === 0
          ? "no process runs shards, or none has reported to this coordinator yet"
          : `no process runs shards called ${name}; there are ${[...kinds.keys()].join(", ")}`
    })
  )
