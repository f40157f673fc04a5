/** The stored operations, as the agent that leads reads and changes them. */
import { Effect, Schema } from "effect"

import { MutationRefused } from "../../api/problems.ts"
import { AgentList } from "../../runtime/agents/AgentList.ts"
import type { Intents, StoreFailure } from "../drain/intents.ts"
import { isUnderWay, Operation } from "./Operation.ts"

/** The part of a stored rolling restart that can block an operation. The feature `restart` writes it. */
const UnfinishedRestart = Schema.Struct({
  by: Schema.String,
  isRunning: Schema.Boolean,
  progress: Schema.Struct({
    started: Schema.optional(Schema.Struct({ node: Schema.String, agent: Schema.optional(Schema.String) }))
  })
})
/** A rolling restart that is in progress, or has stopped halfway. */
export type UnfinishedRestart = typeof UnfinishedRestart.Type
const StoredRestart = Schema.toCodecJson(Schema.NullOr(UnfinishedRestart))

/** All fail with `LeaderUnavailable` unless this agent leads. */
export interface OperationStore {
  /** Oldest first; at most one is in progress, and each node has at most one. */
  readonly read: Effect.Effect<ReadonlyArray<Operation>, StoreFailure>
  /** The rolling restart that is not finished, if there is one. */
  readonly restart: Effect.Effect<UnfinishedRestart | null, StoreFailure>
  /** Replaces the node's operation; without one, forgets it. */
  write(node: string, operation?: Operation): Effect.Effect<void, StoreFailure>
  /** Replaces the stored list of agents, and returns it once it is confirmed. The same list is not written. */
  changeList(next: (stored: StoredList) => StoredList): Effect.Effect<StoredList, StoreFailure>
}

type StoredList = typeof AgentList.Type | undefined

const Stored = Schema.toCodecJson(Schema.NullOr(Schema.Array(Operation)))

const ListJson = Schema.toCodecJson(AgentList)
const listIn = (intent: Schema.Json): StoredList =>
  intent === null ? undefined : Schema.decodeSync(ListJson)(intent)

/** The overrides share 32 KiB. A node that is forgotten here keeps its drain, if it has one. */
const finishedMax = 16

/** Keeps the operations in the operators' overrides. */
export const makeOperationStore = (intents: Intents): OperationStore => {
  const read = Effect.map(
    intents.read("decommission", Stored, "the stored operations are"),
    (all) => all ?? []
  )
  return {
    read,
    restart: intents.read("restart", StoredRestart, "the stored restart is"),
    changeList: (next) =>
      intents
        .change("agents", (intent) => {
          const before = listIn(intent)
          const after = next(before)
          return after === before || after === undefined ? intent : Schema.encodeSync(ListJson)(after)
        })
        .pipe(Effect.map(listIn)),
    write: Effect.fnUntraced(function* (node, operation) {
      const others = (yield* read).filter((other) => other.node !== node)
      const kept = others.filter((other, index) => isUnderWay(other) || index >= others.length - finishedMax)
      const stored = yield* Effect.mapError(
        Schema.encodeEffect(Stored)(operation === undefined ? kept : [...kept, operation]),
        ({ message }) => new MutationRefused({ detail: `the operation cannot be stored: ${message}` })
      )
      yield* intents.change("decommission", () => stored)
    })
  }
}
