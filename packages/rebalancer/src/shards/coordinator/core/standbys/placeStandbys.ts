/**
 * Chooses the standbys of each shard, given the owners that the planner has chosen: other hosts, in other zones while
 * there are some, and evenly.
 *
 * Loading is what costs time, so a host that has a copy keeps it unless another host is clearly emptier.
 */

import { copyState } from "../../../core/copyMessages.ts"
import type { CoordinatorStep } from "../coordinatorState.ts"
import { conditionOf, mayTake } from "../hostCondition.ts"
import { ownerOfShard, type KindHost } from "../kindState.ts"
import { copySettings, movesTo, stateAt, type StatefulKind } from "./kindCopies.ts"

/** A copy moves for balance only if that gains more than this many copies, and more than this part of its host's copies. */
const gainMin = { copies: 1.5, part: 0.1 }

/** A choice that is made already wins a tie. */
const tieCopies = 0.25

/** Outweighs any difference in the number of copies. */
const sameZoneCost = 1e12

interface Placement {
  readonly kind: StatefulKind
  readonly wanted: number
  /** The hosts that may be given a standby. */
  readonly takers: ReadonlyArray<KindHost>
  /** By slot: how many copies each host is to have, its own shards included. */
  readonly counts: Int32Array
  /** By the slots of an owner and of another host: how many of the owner's shards that host stands by for. */
  readonly pairs: Int32Array
}

/** Brings `standbys` up to date. It changes nothing when called again. */
export const placeStandbys = ({ nowMillis, state }: CoordinatorStep, kind: StatefulKind): void => {
  const { standbys } = kind.copies
  const hosts = [...kind.hosts.values()].filter(({ copies }) => copies !== undefined)
  const placement: Placement = {
    kind,
    wanted: copySettings(kind).standbys,
    takers: hosts.filter((host) => mayTake(state, host, nowMillis)),
    counts: new Int32Array(kind.slots.length),
    pairs: new Int32Array(kind.slots.length ** 2)
  }
  // A suspect host may come back, so it keeps its standbys until it is forgotten.
  const keepers = new Set(hosts.filter((host) => !host.draining && conditionOf(state, host, nowMillis) !== "draining"))
  const owned = standbys.flatMap((_, shard) => {
    const owner = kind.slots[kind.targets[shard]!] ?? movesTo(kind, shard) ?? ownerOfShard(kind, shard)
    return owner === undefined ? [] : [{ shard, owner }]
  })
  for (const { owner, shard } of owned) {
    standbys[shard] = standbys[shard]!.filter((host) => keepers.has(host) && host !== owner)
    placement.counts[owner.slot]!++
    for (const host of standbys[shard]) count(placement, owner, host, 1)
  }
  // Gaps are filled first: a new host should get the missing standbys before any that exist.
  const lacking = owned.filter(({ shard }) => standbys[shard]!.length < placement.wanted)
  for (const { owner, shard } of lacking) choose(placement, owner, shard, true)
  for (const { owner, shard } of owned) choose(placement, owner, shard, false)
}

const count = ({ counts, pairs }: Placement, owner: KindHost, host: KindHost, change: number): void => {
  counts[host.slot]! += change
  pairs[owner.slot * counts.length + host.slot]! += change
}

/**
 * Chooses the standbys of one shard. New ones of one owner are spread, so that its crash does not put all its shards on
 * one host.
 */
const choose = (placement: Placement, owner: KindHost, shard: number, isFilling: boolean): void => {
  const { counts, pairs, kind, takers, wanted } = placement
  const before = kind.copies.standbys[shard]!
  for (const host of before) count(placement, owner, host, -1)
  const chosen = [owner]
  const costOf = (host: KindHost): number => {
    const copies = counts[host.slot]!
    const state = stateAt(host, shard)
    const hasCopy = state !== copyState.none && state !== copyState.failing
    const bonus =
      (hasCopy ? Math.max(gainMin.copies, gainMin.part * copies) : 0) + (before.includes(host) ? tieCopies : 0)
    const crowding = isFilling && !hasCopy ? pairs[owner.slot * counts.length + host.slot]! : 0
    const neighbours = chosen.filter(({ zone }) => zone !== undefined && zone === host.zone).length
    return neighbours * sameZoneCost + (copies + 1 + crowding - bonus) / host.capacity
  }
  while (chosen.length <= wanted) {
    let best: { readonly host: KindHost; readonly cost: number } | undefined
    for (const host of [...before, ...takers]) {
      // Two runs of one node would fail together.
      const cost = chosen.some(({ node }) => node === host.node) ? Infinity : costOf(host)
      if (cost < (best?.cost ?? Infinity)) best = { host, cost }
    }
    if (best === undefined) break
    chosen.push(best.host)
    count(placement, owner, best.host, 1)
  }
  kind.copies.standbys[shard] = chosen.slice(1)
}
