/** The handlers of calls on one node, by name. */
import { Effect, type Schema } from "effect"

import type { NodeId } from "../Membership.ts"
import type { PeerCalls } from "./PeerCalls.ts"

/** Answers one call. */
export type CallHandler = (from: NodeId, payload: Schema.Json) => Effect.Effect<Schema.Json>

/** The answers of one node. */
export interface CallAnswers {
  readonly find: (name: string) => CallHandler | undefined
  readonly answer: PeerCalls["Service"]["answer"]
  readonly answerByDefault: PeerCalls["Service"]["answer"]
}

/** The refusal of a call that has no handler. */
export const nobodyAnswers = (name: string): string => `this node has no handler for ${name}`

export const makeCallAnswers = (): CallAnswers => {
  const answers = new Map<string, CallHandler>()
  const defaults = new Set<{ readonly name: string; readonly handler: CallHandler }>()
  return {
    find: (name) => answers.get(name) ?? [...defaults].find((one) => one.name === name)?.handler,
    answer: (name, handler) =>
      Effect.acquireRelease(
        Effect.suspend(() => {
          if (answers.has(name)) return Effect.die(`call ${name} is already answered on this node`)
          answers.set(name, handler)
          return Effect.void
        }),
        () => Effect.sync(() => answers.delete(name))
      ),
    answerByDefault: (name, handler) => {
      const entry = { name, handler }
      return Effect.acquireRelease(
        Effect.sync(() => void defaults.add(entry)),
        () => Effect.sync(() => defaults.delete(entry))
      )
    }
  }
}
