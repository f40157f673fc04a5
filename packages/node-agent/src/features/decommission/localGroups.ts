import { GroupMembers } from "@coterie/election"
import { Context, Effect, Layer } from "effect"

import { enginesOf } from "../../config/sections/backendSchema.ts"
import { CurrentConfig } from "../../runtime/CurrentConfig.ts"
import { Engines } from "../../runtime/engines/Engines.ts"
import { engineAt, followLogin } from "../../runtime/engines/followLogin.ts"

/** The groups of this agent's own engines. With several engines, a group's name begins with its engine's, as everywhere else. */
export const localGroups = Effect.gen(function* () {
  const kinds = yield* Engines
  const config = yield* CurrentConfig
  const engines = enginesOf(config).filter(({ engine }) => kinds[engine.kind]?.groups !== undefined)
  const drivers = yield* Effect.forEach(
    engines,
    Effect.fnUntraced(function* ({ engine, path }) {
      const key = path.join(".")
      const current = yield* followLogin(config, key, (now) => {
        const layer = kinds[engine.kind]?.members?.(engineAt(now, path), key)
        return layer ? Effect.map(Layer.build(layer), Context.get(GroupMembers)) : Effect.undefined
      })
      return {
        prefix: engines.length > 1 ? `${engine.name ?? engine.kind}/` : "",
        kind: engine.kind,
        current
      }
    })
  )
  const listOf = ({ current, kind, prefix }: (typeof drivers)[number]) => {
    const driver = current()
    return driver === undefined
      ? Effect.fail(`the members of an engine of kind ${kind} cannot be changed`)
      : Effect.mapBoth(driver.list, {
          onSuccess: (groups) => groups.map((group) => prefix + group),
          onFailure: ({ message }) => message
        })
  }
  return {
    list: Effect.map(Effect.forEach(drivers, listOf), (groups) => groups.flat()),
    read: (group: string) => {
      const { current, prefix = "" } = drivers.find((found) => group.startsWith(found.prefix)) ?? {}
      const driver = current?.()
      return driver === undefined
        ? Effect.fail("it has no such group")
        : Effect.mapError(driver.read(group.slice(prefix.length)), ({ reason }) => reason.message)
    }
  }
})
