/** Explains where a shard is, why, and what will happen to it, from the coordinator's state. */

import type { CoordinatorState } from "./coordinatorState.ts"
import { type ShardStanding, shardsAt } from "./describeKind.ts"
import { foundInPlace } from "./foundInPlace.ts"
import { isFree } from "./freeShards.ts"
import { whyHeldBack } from "./holdBack.ts"
import { conditionOf } from "./hostCondition.ts"
import { ownerOfShard, type PlacementCause, type KindState, type KindHost } from "./kindState.ts"
import { hotShardsOf, usageOf } from "./kindUsage.ts"
import { isQuarantinedFrom } from "./placeSuspects.ts"
import { explainCopies, whatMoveAwaits } from "./standbys/describeCopies.ts"
import { isStateful } from "./standbys/kindCopies.ts"

/** One shard at this moment, with the same for people. */
export interface ShardExplained extends ShardStanding {
  readonly sentences: ReadonlyArray<string>
}

const unreported = "no process has reported it to this coordinator"

/** Explains why a shard is where it is. Returns undefined if there is no such kind or shard. */
export const explainShard = (
  state: CoordinatorState,
  { shard, space: name }: { readonly space: string; readonly shard: number },
  nowMillis: number
): ShardExplained | undefined => {
  const kind = state.kinds.get(name)
  if (kind === undefined || !Number.isInteger(shard) || shard < 0 || shard >= kind.settings.shards) return undefined
  const standing = shardsAt(kind, nowMillis)(shard)
  const { cause, next } = standing
  const owner = ownerOfShard(kind, shard)
  const ofCopies = isStateful(kind) ? explainCopies(state, kind, shard, nowMillis) : []
  return {
    ...standing,
    sentences:
      owner === undefined
        ? [
            `shard ${shard} has no owner: ${cause === "first" ? unreported : reasonOf(standing)}`,
            whyUnowned(state, kind, shard, nowMillis),
            ...ofCopies
          ]
        : [
            `${owner.node} owns shard ${shard}: ${reasonOf(standing)}`,
            next === undefined ? whyItStays(state, owner, nowMillis) : whyItMoves(kind, shard, next, nowMillis),
            ...whatFails(standing),
            ...whyItIsHot(kind, owner, shard),
            ...ofCopies
          ]
  }
}

/** Why a shard is where it is, or why nobody has it, in one clause. */
export const reasonOf = ({ cause, former = "the previous owner" }: ShardStanding): string => {
  switch (cause) {
    case "found":
      return foundInPlace
    case "first":
      return "no process had the shard when this coordinator began"
    case "orphaned":
      return `${former} stopped it`
    case "failed":
      return `its work failed at ${former}`
    case "dead":
      return `${former} died`
    case "removed":
      return `${former} was removed`
    case "draining":
      return `${former} was drained or stopped`
    case "pinned":
      return "an operator pinned the shard to it"
    case "tenant":
      return `${former} may not keep shards of this tenant`
    case "domain":
      return "copies are spread over failure domains"
    case "limit":
      return `${former} was overloaded`
    case "balance":
      return `${former} had more than its share`
  }
}

const whatFails = ({ failing }: ShardStanding): ReadonlyArray<string> =>
  failing === undefined
    ? []
    : [
        failing.failures === 0
          ? `its work is stuck: ${failing.lastError}`
          : `its work is failing, ${failing.failures === 1 ? "once so far" : `${failing.failures} times in a row`}, and starts again after a pause; last error: ${failing.lastError}`
      ]

const whyItIsHot = (kind: KindState, owner: KindHost, shard: number): ReadonlyArray<string> => {
  const hot = hotShardsOf(kind, usageOf(kind), owner).find((one) => one.shard === shard)
  if (hot === undefined) return []
  const { hotKey, share } = hot
  const cause =
    hotKey === undefined
      ? ""
      : `; one key, ${JSON.stringify(hotKey.key)}, causes at least ${percent(hotKey.share)} of that, and no move can split a key`
  return [`it has ${percent(share)} of the load of all shards${cause}`]
}

const percent = (part: number): string => `${Math.floor(part * 100 + 1e-6)} %`

const whyUnowned = (state: CoordinatorState, kind: KindState, shard: number, nowMillis: number): string => {
  const heldBack = whyHeldBack(kind, shard, nowMillis)
  if (heldBack !== undefined) return heldBack
  if (!isFree(state, kind, shard, nowMillis)) {
    const left = state.unreportedAreFreeAtMillis - nowMillis
    return `the coordinator is new; ${seconds(left)} from now every earlier lease will have expired, and it gets an owner`
  }
  const target = kind.slots[kind.targets[shard]!]
  if (isQuarantinedFrom(kind, shard, target)) {
    const left = (kind.quarantined.get(shard)?.untilMillis ?? nowMillis) - nowMillis
    return `its owner died soon after it got a shard, so it waits ${seconds(Math.max(0, left))} more, in case it was the cause`
  }
  if (target !== undefined) return `${target.node} gets it with its next renewal`
  if (kind.isPlanDue || kind.isPlanning) return "the planner is choosing its next owner"
  return "no process can take it: start one, or undrain a node"
}

const moveReasons: Partial<Record<PlacementCause, string>> = {
  draining: "its node is drained",
  pinned: "it is pinned there",
  orphaned: "its owner cannot serve it"
}

const whyItMoves = (
  kind: KindState,
  shard: number,
  { cause, node }: NonNullable<ShardStanding["next"]>,
  nowMillis: number
): string => {
  const why = moveReasons[cause] ?? "for balance"
  const awaited = isStateful(kind) ? whatMoveAwaits(kind, shard, nowMillis) : undefined
  if (awaited !== undefined) return `it will move to ${node} (${why}) ${awaited}`
  return kind.stopping[shard] === 1
    ? `it moves to ${node} (${why}) as soon as its finalizers have ended here`
    : `it will move to ${node} (${why}) when earlier moves are done`
}

const whyItStays = (state: CoordinatorState, host: KindHost, nowMillis: number): string => {
  switch (conditionOf(state, host, nowMillis)) {
    case "active":
      if (state.decisions.paused) return "it stays: an operator paused moves that only even out the load"
      return host.overloadedSinceMillis === undefined
        ? "it stays: no other node would be a better place"
        : `it stays for now: ${host.node} has been overloaded for ${seconds(nowMillis - host.overloadedSinceMillis)}; after a minute, hot shards move if another process has room and would be less loaded`
    case "draining":
      return "it stays although its node is drained: no other process can take it"
    case "suspect": {
      const left = host.listedAtMillis + state.timing.waitMillis - nowMillis
      return `its owner is not renewing its lease; the lease expires within ${seconds(left)}, and then the shard gets another owner`
    }
  }
}

const seconds = (millis: number): string => `${(Math.max(0, millis) / 1000).toFixed(1)} s`
