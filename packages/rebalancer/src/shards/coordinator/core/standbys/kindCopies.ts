/**
 * What the coordinator knows of the copies in a kind whose shards have state. It learns all of it from the hosts'
 * renewals.
 */

import { copyRole, copyState, type HostCopies } from "../../../core/copyMessages.ts"
import type { CoordinatorStep } from "../coordinatorState.ts"
import { ownerOfShard, type KindState, type KindCopies, type KindHost } from "../kindState.ts"

/** A kind whose shards have state. */
export type StatefulKind = KindState & { readonly copies: KindCopies }

/** Whether any host has reported copies. */
export const isStateful = (kind: KindState): kind is StatefulKind => kind.copies !== undefined

/** Takes in what a renewal says about copies. A new coordinator continues with the roles that its predecessor gave. */
export const takeCopies = (
  { nowMillis }: CoordinatorStep,
  kind: KindState,
  host: KindHost,
  reported: HostCopies
): void => {
  const copies = (kind.copies ??= noCopies(kind, nowMillis))
  const before = host.copies
  host.copies = reported
  if (before !== undefined || copies.isInformed) return
  for (let shard = 0; shard < kind.settings.shards; shard++) {
    const role = reported.roles[shard]
    if (role === copyRole.standby) copies.standbys[shard] = [...copies.standbys[shard]!, host]
    else if (role === copyRole.owner) kind.formers[shard] ??= host.node
    else if (role === copyRole.learner || role === copyRole.next)
      copies.learners.set(shard, { host, cause: "balance", sinceMillis: nowMillis })
  }
}

const noCopies = ({ settings }: KindState, nowMillis: number): KindCopies => ({
  isInformed: false,
  standbys: Array.from({ length: settings.shards }, () => []),
  isPlacementDue: true,
  learners: new Map(),
  givenUp: new Map(),
  overtaken: new Map(),
  planAtMillis: Number.POSITIVE_INFINITY,
  ownersVersion: 0,
  withoutWarmStandby: 0,
  missing: 0,
  progress: { hostsSeen: "", missing: 0, atMillis: nowMillis }
})

/** How many standbys each shard should have, and how long a copy may take to get warm. */
export const copySettings = ({ hosts }: KindState): Pick<HostCopies, "standbys" | "warmUpMillis"> => {
  let standbys = 0
  let warmUpMillis = 0
  for (const { copies } of hosts.values()) {
    standbys = Math.max(standbys, copies?.standbys ?? 0)
    warmUpMillis = Math.max(warmUpMillis, copies?.warmUpMillis ?? 0)
  }
  return { standbys, warmUpMillis }
}

/** The letter of `copyState` that the host has reported for the shard. */
export const stateAt = ({ copies }: KindHost, shard: number): string => copies?.states[shard] ?? copyState.none

/** Whether the host has reported a warm copy. */
export const isWarmAt = (host: KindHost, shard: number): boolean => stateAt(host, shard) === copyState.warm

/** Whether the host has a copy that has caught up once. */
export const isLoadedAt = (host: KindHost, shard: number): boolean =>
  isWarmAt(host, shard) || stateAt(host, shard) === copyState.behind

/** Whether the shard has an owner that need not load it first. */
export const isOwnerLoaded = (kind: KindState, shard: number): boolean => {
  const owner = ownerOfShard(kind, shard)
  return owner !== undefined && (owner.copies === undefined || isLoadedAt(owner, shard))
}

/** The learner that a shard is to move to; undefined while it stays. */
export const movesTo = ({ copies }: KindState, shard: number): KindHost | undefined => {
  const learner = copies?.learners.get(shard)
  return learner?.cause === "dead" ? undefined : learner?.host
}
