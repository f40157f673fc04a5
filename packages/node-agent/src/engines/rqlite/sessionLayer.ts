/** The drivers of rqlite. */
import { ConsensusGroups } from "@coterie/election"
import { layerRqlite } from "@coterie/election/engine/rqlite"
import { Context, Effect, Layer } from "effect"

import type { OpenOptions } from "../EngineKind.ts"
import type { EngineSession } from "../EngineSession.ts"
import { groupedOptions } from "../groupedOptions.ts"
import type { RqliteConfig } from "./config.ts"

const optionsOf = Effect.fnUntraced(function* (engine: RqliteConfig, key: string) {
  const { dataFolder } = engine
  return {
    ...(yield* groupedOptions(engine, key)),
    ...(dataFolder === undefined ? {} : { discovery: { folder: dataFolder } })
  }
})

export { rqliteDiagnosis as diagnosis } from "@coterie/election/engine/rqlite"

export const open = Effect.fnUntraced(function* (engine: RqliteConfig, key: string, { localGroups }: OpenOptions) {
  const driver = yield* Layer.build(layerRqlite(yield* optionsOf(engine, key), { localGroups }))
  return { groups: Context.get(driver, ConsensusGroups) } satisfies EngineSession
})

/** The driver that changes its members. */
export const members = Effect.fnUntraced(function* (
  engine: RqliteConfig,
  key: string,
  { localGroups }: OpenOptions = {}
) {
  const { layerRqliteMembers } = yield* Effect.promise(() => import("@coterie/election/members/rqlite"))
  return layerRqliteMembers(yield* optionsOf(engine, key), { localGroups })
})
