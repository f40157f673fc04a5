/** Sends the same request to several agents. */
import { type Member, monotonicMillis } from "@coterie/membership"
import { Effect, Result } from "effect"

import { versionLabel } from "./memberLabels.ts"

/** One agent's answer. */
export interface Answer<A> {
  readonly agent: string
  readonly value: A
  /**
   * When the request was sent, by this node's `monotonicMillis`. Count an age from here, so that no answer seems newer
   * than it is.
   */
  readonly askedAtMillis: number
}

/** Which agents responded and which did not, each in the order in which they were listed. */
export interface Gathered<A, E> {
  readonly answers: ReadonlyArray<Answer<A>>
  readonly silent: ReadonlyArray<{ readonly agent: string; readonly error: E }>
}

const askedAtOnce = 16

/**
 * Calls each of these agents, 16 at a time, and collects the responses. It never fails, and waits as long as `ask`
 * does: a `PeerCall` has its own timeout.
 */
export const gather = Effect.fnUntraced(function* <A, E, R>(
  agents: Iterable<string>,
  ask: (agent: string) => Effect.Effect<A, E, R>
): Effect.fn.Return<Gathered<A, E>, never, R> {
  const askOne = Effect.fnUntraced(function* (agent: string) {
    const askedAtMillis = yield* monotonicMillis
    return { agent, askedAtMillis, result: yield* Effect.result(ask(agent)) }
  })
  const asked = yield* Effect.forEach(agents, askOne, { concurrency: askedAtOnce })
  return {
    answers: asked.flatMap(({ agent, askedAtMillis, result }) =>
      Result.isSuccess(result) ? [{ agent, askedAtMillis, value: result.success }] : []
    ),
    silent: asked.flatMap(({ agent, result }) => (Result.isFailure(result) ? [{ agent, error: result.failure }] : []))
  }
})

/**
 * Returns the ids of the agents that are alive or suspect, including this one. Other members, such as processes that
 * only run shards, are left out.
 */
export const livingAgents = (members: ReadonlyArray<Member>): ReadonlyArray<string> =>
  members
    .filter(({ metadata, state }) => (state === "alive" || state === "suspect") && metadata[versionLabel] !== undefined)
    .map(({ id }) => id)
