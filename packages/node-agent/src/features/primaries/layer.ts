import { Effect, Layer, Ref } from "effect"

import { Engines } from "../../engines/Engines.ts"
import { type OpenEngine, OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { Groups } from "../groups/Groups.ts"
import type { PrimariesConfig } from "./config.ts"

/** Whether the engine promotes replicas and chooses them itself, as Sentinel does. */
export const promotesByRank = ({ session }: OpenEngine): boolean =>
  session().handOver?.choosesSuccessor === true && session().groups === undefined

/** Starts placement for the first engine that has primaries. An agent without such an engine loads no further code. */
export const primariesLayer = (config: PrimariesConfig) =>
  Layer.effectDiscard(
    Effect.gen(function* () {
      // An agent may list `primaries` beside `slots`, which includes it.
      if ((yield* Ref.get((yield* Groups).primaries)) !== undefined) return
      const kinds = yield* Engines
      const engine = (yield* OpenEngines).all.find(
        (one) => kinds[one.kind]?.primaries !== undefined || promotesByRank(one)
      )
      if (engine === undefined) return
      const { startPrimaries } = yield* Effect.promise(() => import("./startPrimaries.ts"))
      yield* startPrimaries(engine, kinds[engine.kind]?.primaries, config)
    })
  )
