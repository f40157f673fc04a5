/** What holds an agent's sweeps back. */
import { ConsensusGroups } from "@coterie/election"
import { ElectionGate } from "@coterie/rebalancer"
import { Context, Effect, Layer, Option } from "effect"

import { Groups } from "../groups/Groups.ts"

/** The gate of an earlier feature; otherwise the elections of this agent's engine, if it has one. */
export const electionGate: Layer.Layer<ElectionGate> = Layer.unwrap(
  Effect.gen(function* () {
    const given = yield* Effect.serviceOption(ElectionGate)
    if (Option.isSome(given)) return Layer.succeedContext(Context.make(ElectionGate, given.value))
    const engine = Option.getOrUndefined(yield* Effect.serviceOption(Groups))?.engine
    return engine === undefined
      ? ElectionGate.layerAlwaysReady
      : Layer.provide(ElectionGate.layerConsensusGroups, Layer.succeed(ConsensusGroups, engine))
  })
)
