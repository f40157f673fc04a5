/**
 * Every process is told the new owners once the moves are done. If the coordinator stopped before that, calls and
 * streams would wait for the next one.
 */
import { want } from "./askToRenew.ts"
import type { CoordinatorState, CoordinatorTurn } from "./coordinatorState.ts"
import { conditionOf } from "./hostCondition.ts"
import type { Space, SpaceHost } from "./space.ts"

/** Asks the hosts that miss an owner to renew. */
export const announceOwners = (turn: CoordinatorTurn, space: Space): void => {
  if (space.moving.size + space.unowned > 0) return
  for (const host of space.hosts.values())
    if (missesOwners(space, host) && conditionOf(turn.state, host, turn.nowMillis) !== "suspect") want(turn, host.node)
}

/** Whether a living host has yet to come for the new owners. A host that is stopping may never come. */
export const isAnnouncing = ({ members, wanted }: CoordinatorState, space: Space): boolean =>
  [...space.hosts.values()].some(
    (host) =>
      !host.draining && missesOwners(space, host) && wanted.has(host.node) && members.get(host.node)?.isAlive === true
  )

/** With state, the table also changes when copies do. */
const missesOwners = ({ copies, log }: Space, { tableVersion = 0 }: SpaceHost): boolean =>
  tableVersion < (copies?.ownersVersion ?? log.version)
