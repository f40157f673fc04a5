/** Collects the reports of all agents beside the engine, so that every node gives the same response. */
import { listed } from "@coterie/election/rules"
import { Effect, type Schema } from "effect"

import { Caller } from "../../../api/Caller.ts"
import { askFor } from "../../../api/forward.ts"
import { CurrentConfig } from "../../../config/CurrentConfig.ts"
import { arePeersProven } from "../../../config/peerTrust.ts"
import { recentPoll } from "../../../engines/EngineHealth.ts"
import { gather } from "../../../peers/gather.ts"

/** What others answered, and why that may not be all. */
export interface OthersAnswers<A> {
  readonly answers: ReadonlyArray<A>
  /** Who did not answer and why, in a sentence. */
  readonly missing?: string
}

/** Sends a GET of this path to every other agent that manages an engine. Each answers only with what it knows itself. */
export const othersAnswers = Effect.fnUntraced(function* <A>(question: {
  readonly schema: Schema.Decoder<A>
  readonly url: string
}) {
  const config = yield* CurrentConfig
  const { via } = yield* Caller
  if (via !== undefined) return { answers: [] } satisfies OthersAnswers<A>
  const others = (yield* recentPoll).observations
    .filter(({ agent, groups }) => agent !== config.node.id && groups.length > 0)
    .map(({ agent }) => agent)
  if (others.length === 0) return { answers: [] } satisfies OthersAnswers<A>
  if (!arePeersProven(config))
    return {
      answers: [],
      missing: `this is only ${config.node.id}'s view: ask ${listed(others.toSorted())} for the rest, or set membership.keys_file on all nodes so that any agent can answer for all`
    } satisfies OthersAnswers<A>
  const { answers, silent } = yield* gather(others, (agent) => askFor(agent, question))
  return {
    answers: answers.map(({ value }) => value),
    ...(silent.length === 0 ? {} : { missing: silent.map(({ error }) => error).join("; ") })
  } satisfies OthersAnswers<A>
})
