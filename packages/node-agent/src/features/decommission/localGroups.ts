import { Effect } from "effect"

import { type OpenEngine, OpenEngines } from "../../runtime/engines/OpenEngines.ts"

/**
 * The groups of this agent's own engines. With several engines, a group's name begins with its engine's, as everywhere
 * else. Groups whose replicas another feature moves are left out: the drain empties the node.
 */
export const localGroups = Effect.gen(function* () {
  const engines = (yield* OpenEngines).all.filter(({ session }) => session().groups !== undefined)
  const listOf = Effect.fnUntraced(function* (engine: OpenEngine) {
    if (engine.isHosted()) return []
    const groups = yield* Effect.mapError((yield* driverOf(engine)).list, ({ message }) => message)
    return groups.map((group) => engine.prefix + group)
  })
  return {
    list: Effect.map(Effect.forEach(engines, listOf), (groups) => groups.flat()),
    read: Effect.fnUntraced(function* (group: string) {
      const engine = engines.find(({ prefix }) => group.startsWith(prefix))
      if (engine === undefined) return yield* Effect.fail("it has no such group")
      const driver = yield* driverOf(engine)
      return yield* Effect.mapError(driver.read(group.slice(engine.prefix.length)), ({ reason }) => reason.message)
    })
  }
})

const driverOf = ({ kind, members }: OpenEngine) =>
  Effect.filterOrFail(
    Effect.mapError(members, ({ message }) => message),
    (driver) => driver !== undefined,
    () => `the members of an engine of kind ${kind} cannot be changed`
  )
