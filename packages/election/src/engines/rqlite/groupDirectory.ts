/** Which groups there are, and the local rqlite node of each: the configured ones, then the discovered ones. */
import { Effect, Ref } from "effect"

import { type SkippedRecord, type Unavailable, UnknownGroup } from "../../ConsensusGroups.ts"
import type { EngineHooks } from "../EngineHttp.ts"
import { followGroups } from "../followGroups.ts"
import { discoverGroups } from "./discoverGroups.ts"
import type { RqliteEndpoint } from "./RqliteClient.ts"
import type { RqliteOptions } from "./RqliteOptions.ts"

export interface GroupDirectory {
  /** Names as of now; discovery reads its records again. */
  readonly list: Effect.Effect<ReadonlyArray<string>, Unavailable>
  /** The records that the last reading skipped. */
  readonly skipped: Effect.Effect<ReadonlyArray<SkippedRecord>>
  /** The group's local node. A name that the last `list` did not have is looked for once more. */
  readonly find: (name: string) => Effect.Effect<RqliteEndpoint, UnknownGroup | Unavailable>
}

/** Names that an error lists at most. */
const knownShown = 20

/** It reads nothing until it is first used. */
export const makeGroupDirectory = (options: RqliteOptions, hooks: EngineHooks): Effect.Effect<GroupDirectory> =>
  Effect.gen(function* () {
    const configured = followGroups(
      options.groups,
      hooks,
      ({ auth = options.auth, tls = options.tls, url }): RqliteEndpoint => ({
        origin: new URL(url).origin,
        auth,
        tls
      })
    )
    const current = yield* Ref.make<ReadonlyMap<string, RqliteEndpoint>>(new Map())
    const skipped = yield* Ref.make<ReadonlyArray<SkippedRecord>>([])

    const refresh = Effect.gen(function* () {
      if (options.discovery === undefined) return configured()
      const discovered = yield* discoverGroups(options.discovery)
      const groups = new Map([
        ...discovered.groups.map(({ name, origin }): [string, RqliteEndpoint] => [
          name,
          { origin, auth: options.auth, tls: options.tls }
        ]),
        ...configured()
      ])
      yield* Ref.set(current, groups)
      yield* Ref.set(skipped, discovered.skipped)
      return groups
    })

    const find = Effect.fnUntraced(function* (name: string) {
      const endpoint = configured().get(name) ?? (yield* Ref.get(current)).get(name)
      if (endpoint !== undefined) return endpoint
      const groups = yield* refresh
      return groups.get(name) ?? (yield* new UnknownGroup({ known: [...groups.keys()].slice(0, knownShown) }))
    })

    return { list: Effect.map(refresh, (groups) => [...groups.keys()]), skipped: Ref.get(skipped), find }
  })
