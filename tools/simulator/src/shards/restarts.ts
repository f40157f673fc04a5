/** Orderly stops and restarts, as operators make them. */
import type { ShardNode } from "./ShardNode.ts"
import type { ShardWorld } from "./Stage.ts"

/** Stops a node as its shell does: its shards go first, then it gives up the lead. */
export const stop = (world: ShardWorld, id: string, then: () => void): void => {
  world.tell(id, (node, now) => node.drain(now, true))
  when(
    world,
    id,
    ({ mayStop }) => mayStop,
    () => {
      world.tell(id, (node, now) => node.stepDown(now, undefined))
      world.at(world.now + 200, () => {
        world.crash(id)
        then()
      })
    }
  )
}

/** Restarts each node and waits for it as a careful operator does. */
export const restartInTurn = (world: ShardWorld, [next, ...others]: ReadonlyArray<string>): void => {
  if (next === undefined) return
  stop(world, next, () => {
    world.at(world.now + 1000, () => world.start(next))
    world.at(world.now + 1100, () =>
      when(
        world,
        next,
        ({ host }) => host.isSettled,
        () => restartInTurn(world, others)
      )
    )
  })
}

/** Does something once the node is as it should be. */
const when = (world: ShardWorld, id: string, is: (node: ShardNode) => boolean, then: () => void): void => {
  const node = world.seats.find((seat) => seat.id === id)?.node
  if (node !== undefined && is(node)) then()
  else world.at(world.now + 50, () => when(world, id, is, then))
}
