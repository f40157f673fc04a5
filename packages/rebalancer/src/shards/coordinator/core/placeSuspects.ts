/** Chooses the next owners of shards that may have killed their last ones. The planner places the others around them. */
import { want } from "./askToRenew.ts"
import type { CoordinatorTurn } from "./coordinatorState.ts"
import { isSlowSuspect, needsOtherProcess } from "./holdBack.ts"
import { mayTake } from "./hostCondition.ts"
import { setTarget, type Space, type SpaceHost } from "./space.ts"

/** Whether the shard has to wait for its dead owner's lease before it goes to this host: see `endedRuns.ts`. */
export const isQuarantinedFrom = (space: Space, shard: number, host: SpaceHost | undefined): boolean => {
  const quarantine = space.quarantined.get(shard)
  if (quarantine === undefined) return false
  return (host?.joinedAtMillis ?? -Infinity) <= quarantine.diedAtMillis || needsOtherProcess(space.suspects.get(shard))
}

/**
 * A shard whose owners keep dying goes to a host that was running before the last death. That host cannot be the same
 * process after a restart, whatever its name. A shard in quarantine goes to a host that may start it at once.
 */
const suits = (space: Space, shard: number, host: SpaceHost): boolean => {
  const suspicion = space.suspects.get(shard)
  return suspicion !== undefined && needsOtherProcess(suspicion)
    ? host.joinedAtMillis <= suspicion.diedAtMillis
    : !isQuarantinedFrom(space, shard, host)
}

/** If all processes die in turn, this one is the last to go, so a harmless shard outlives another death there. */
const youngest = (hosts: ReadonlyArray<SpaceHost>): SpaceHost | undefined =>
  hosts.toSorted((one, other) => Number(startOf(one) < startOf(other)) - Number(startOf(one) > startOf(other)))[0]

const startOf = (host: SpaceHost): number => host.startedAtMillis ?? host.joinedAtMillis

/** Deals such shards to the hosts that suit them, and returns the shards that must stay where they are. */
export const placeSuspects = (turn: CoordinatorTurn, space: Space): ReadonlyArray<number> => {
  const { nowMillis, state } = turn
  // A shard with state goes to its best copy.
  if (space.copies !== undefined) return []
  const shards = new Set(space.quarantined.keys())
  for (const [shard, suspicion] of space.suspects) if (needsOtherProcess(suspicion)) shards.add(shard)
  const takers = [...space.hosts.values()].filter((host) => mayTake(state, host, nowMillis))
  const placed: Array<number> = []
  for (const shard of shards) {
    const present = space.slots[space.owners[shard]!] ?? space.slots[space.targets[shard]!]
    if (present !== undefined && suits(space, shard, present)) placed.push(shard)
    else if (space.owners[shard] === -1 && !space.heldBack.has(shard)) {
      const suitable = takers.filter((host) => suits(space, shard, host))
      const target = isSlowSuspect(space.suspects.get(shard))
        ? youngest(suitable)
        : suitable[placed.length % suitable.length]
      if (target === undefined) continue
      setTarget(space, shard, target, "orphaned")
      want(turn, target.node)
      placed.push(shard)
    }
  }
  return placed
}
