/** Chooses the next owners of shards that may have killed their last ones. The planner places the others around them. */
import { want } from "./askToRenew.ts"
import type { CoordinatorStep } from "./coordinatorState.ts"
import { isSlowSuspect, needsOtherProcess } from "./holdBack.ts"
import { mayTake } from "./hostCondition.ts"
import { setTarget, type KindState, type KindHost } from "./kindState.ts"

/** Whether the shard has to wait for its dead owner's lease before it goes to this host: see `endedRuns.ts`. */
export const isQuarantinedFrom = (kind: KindState, shard: number, host: KindHost | undefined): boolean => {
  const quarantine = kind.quarantined.get(shard)
  if (quarantine === undefined) return false
  return (host?.joinedAtMillis ?? -Infinity) <= quarantine.diedAtMillis || needsOtherProcess(kind.suspects.get(shard))
}

/**
 * A shard whose owners keep dying goes to a host that was running before the last death. That host cannot be the same
 * process after a restart, whatever its name. A shard in quarantine goes to a host that may start it at once.
 */
const suits = (kind: KindState, shard: number, host: KindHost): boolean => {
  const suspicion = kind.suspects.get(shard)
  return suspicion !== undefined && needsOtherProcess(suspicion)
    ? host.joinedAtMillis <= suspicion.diedAtMillis
    : !isQuarantinedFrom(kind, shard, host)
}

/** If all processes die in turn, this one is the last to go, so a harmless shard outlives another death there. */
const youngest = (hosts: ReadonlyArray<KindHost>): KindHost | undefined =>
  hosts.toSorted((one, other) => Number(startOf(one) < startOf(other)) - Number(startOf(one) > startOf(other)))[0]

const startOf = (host: KindHost): number => host.startedAtMillis ?? host.joinedAtMillis

/** Deals such shards to the hosts that suit them, and returns the shards that must stay where they are. */
export const placeSuspects = (step: CoordinatorStep, kind: KindState): ReadonlyArray<number> => {
  const { nowMillis, state } = step
  // A shard with state goes to its best copy.
  if (kind.copies !== undefined) return []
  const shards = new Set(kind.quarantined.keys())
  for (const [shard, suspicion] of kind.suspects) if (needsOtherProcess(suspicion)) shards.add(shard)
  const takers = [...kind.hosts.values()].filter((host) => mayTake(state, host, nowMillis))
  const placed: Array<number> = []
  for (const shard of shards) {
    const present = kind.slots[kind.owners[shard]!] ?? kind.slots[kind.targets[shard]!]
    if (present !== undefined && suits(kind, shard, present)) placed.push(shard)
    else if (kind.owners[shard] === -1 && !kind.heldBack.has(shard)) {
      const suitable = takers.filter((host) => suits(kind, shard, host))
      const target = isSlowSuspect(kind.suspects.get(shard))
        ? youngest(suitable)
        : suitable[placed.length % suitable.length]
      if (target === undefined) continue
      setTarget(kind, shard, target, "orphaned")
      want(step, target.node)
      placed.push(shard)
    }
  }
  return placed
}
