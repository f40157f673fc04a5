/**
 * The intents of long operations. The leader stores them beside the overrides, so that the next leader can go on. Only
 * this file decodes them.
 */
import type { DecisionRefused, Overrides as StoredOverrides, DecisionsUnavailable } from "@coterie/rebalancer"
import { Effect, Option, Schema } from "effect"

import { leaderUnavailable, type LeaderUnavailable, MutationRefused } from "../../../api/problems.ts"
import { AgentList } from "../../../peers/agents/AgentList.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { Overrides } from "../Overrides.ts"
import { Operation } from "./Operation.ts"
import { Turn } from "./Turn.ts"

export type StoreFailure = LeaderUnavailable | MutationRefused

/**
 * One stored intent; null if there is none. Both members fail with `LeaderUnavailable` unless this agent leads. They
 * fail with `MutationRefused` if the intent cannot be decoded, so it is neither overwritten nor taken for none.
 */
interface Intent<A> {
  readonly read: Effect.Effect<A | null, StoreFailure>
  /** Replaces the intent, and returns it once it is confirmed. An unchanged intent is not written. */
  change(next: (stored: A | null) => A | null): Effect.Effect<A | null, StoreFailure>
}

export interface Intents {
  /** The rolling restart that is in progress, or has stopped halfway. */
  readonly restart: Intent<Turn>
  /** Decommissions and replacements, oldest first. At most one is in progress, and each node has at most one. */
  readonly operations: Intent<ReadonlyArray<Operation>>
  readonly agents: Intent<typeof AgentList.Type>
}

/**
 * Returns the intents, with the overrides and the election that they rely on. Fails with a sentence if the agents keep
 * no overrides.
 */
export const openIntents = Effect.gen(function* () {
  const decisions = yield* (yield* Overrides).required
  const { election } = yield* AgentElection
  const store = decisions.changeIntent?.bind(decisions)
  if (election === undefined || store === undefined) return yield* Effect.fail("the agents keep no overrides")
  const intents: Intents = {
    restart: intentIn(store, "restart", restartCodec, "restart"),
    operations: intentIn(store, "decommission", operationsCodec, "list of decommissions"),
    agents: intentIn(store, "agents", agentsCodec, "list of agents")
  }
  return { decisions, election, intents }
})

const restartCodec = Schema.toCodecJson(Schema.NullOr(Turn))
const operationsCodec = Schema.toCodecJson(Schema.NullOr(Schema.Array(Operation)))
const agentsCodec = Schema.toCodecJson(Schema.NullOr(AgentList))

/** `name` is the key under which every release stores it, and `title` is for messages. */
const intentIn = <A>(
  store: NonNullable<StoredOverrides["Service"]["changeIntent"]>,
  name: string,
  codec: Schema.Codec<A | null, Schema.Json>,
  title: string
): Intent<A> => {
  const refuse = (verb: string) => (error: Schema.SchemaError) =>
    new MutationRefused({
      detail: `the stored ${title} cannot be ${verb}: ${error.message.replaceAll(/\s+/g, " ")}`
    })
  const change = Effect.fnUntraced(function* (next: (stored: A | null) => A | null) {
    let refusal: MutationRefused | undefined
    const stored = yield* Effect.mapError(
      store(name, (json) => {
        const before = Schema.decodeOption(codec)(json)
        if (Option.isNone(before)) return json
        const after = next(before.value)
        if (after === before.value) return json
        const encoded = Schema.encodeResult(codec)(after)
        if (encoded._tag === "Failure") refusal = refuse("written")(encoded.failure)
        const isNew = encoded._tag === "Success" && JSON.stringify(encoded.success) !== JSON.stringify(json)
        return isNew ? encoded.success : json
      }),
      storeFailure
    )
    return yield* refusal ?? decode(stored)
  })
  const decode = (json: Schema.Json) => Effect.mapError(Schema.decodeEffect(codec)(json), refuse("decoded"))
  const read = Effect.suspend(() => store(name, (same) => same)).pipe(
    Effect.mapError(storeFailure),
    Effect.flatMap(decode)
  )
  return { read, change }
}

/** The API's error for an override or an intent that was not stored. */
export const storeFailure = (error: DecisionRefused | DecisionsUnavailable | Schema.SchemaError): StoreFailure =>
  error._tag === "DecisionsUnavailable" ? leaderUnavailable(error) : new MutationRefused({ detail: error.message })
