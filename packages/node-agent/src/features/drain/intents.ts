/** The intents of long operations, such as a rolling restart. The leader stores them beside the overrides, so that the next leader can go on. */
import type { DecisionRefused, DecisionsUnavailable } from "@coterie/rebalancer"
import { Effect, Schema } from "effect"

import { leaderUnavailable, type LeaderUnavailable, MutationRefused } from "../../api/problems.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Overrides } from "./Overrides.ts"

export type StoreFailure = LeaderUnavailable | MutationRefused

/** Both methods fail with `LeaderUnavailable` unless this agent leads. An intent that was never stored is null. */
export interface Intents {
  /** Replaces the intent, and returns it once it is confirmed. If `next` returns its argument, nothing is written. */
  change(name: string, next: (intent: Schema.Json) => Schema.Json): Effect.Effect<Schema.Json, StoreFailure>
  /** `subject` begins the message about an intent that cannot be decoded, such as "the stored restart is". */
  read<A>(name: string, schema: Schema.Codec<A, Schema.Json>, subject: string): Effect.Effect<A, StoreFailure>
}

/** Returns the intents, with the overrides and the election that they rely on. Fails with a sentence if the agents keep no overrides. */
export const openIntents = Effect.gen(function* () {
  const decisions = yield* (yield* Overrides).required
  const { election } = yield* AgentElection
  const changeIntent = decisions.changeIntent?.bind(decisions)
  if (election === undefined || changeIntent === undefined)
    return yield* Effect.fail("the agents keep no overrides")
  const intents: Intents = {
    change: (name, next) => Effect.mapError(changeIntent(name, next), storeFailure),
    read: Effect.fnUntraced(function* (name, schema, subject) {
      const intent = yield* intents.change(name, (same) => same)
      return yield* Effect.mapError(
        Schema.decodeEffect(schema)(intent),
        ({ message }) => new MutationRefused({ detail: `${subject} of a later release: ${message}` })
      )
    })
  }
  return { decisions, election, intents }
})

/** The API's error for an override or an intent that was not stored. */
export const storeFailure = (
  error: DecisionRefused | DecisionsUnavailable | Schema.SchemaError
): StoreFailure =>
  error._tag === "DecisionsUnavailable"
    ? leaderUnavailable(error)
    : new MutationRefused({ detail: error.message })
