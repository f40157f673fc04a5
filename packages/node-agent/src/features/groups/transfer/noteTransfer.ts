/** Remembers who asked for a transfer, so that every agent can name the cause of the next change of leader. */
import { Effect } from "effect"

import { Caller } from "../../../api/Caller.ts"
import { Groups } from "../Groups.ts"
import type { HandOver } from "../history/LeaderChange.ts"

/** The cause of a change that the caller asks for. */
export const callersCause = Effect.gen(function* () {
  const { reason, who } = yield* Caller
  return { kind: "operator", who, ...(reason === undefined ? {} : { reason }) }
})

/** Tells the other agents that the caller asks for this transfer; returns its cause, and `end` to say how it ended. */
export const noteHandOver = Effect.fnUntraced(function* (wanted: Omit<HandOver, "cause">) {
  const cause = yield* callersCause
  const end = yield* (yield* Groups).observer.noteHandOver({ ...wanted, cause })
  return { cause, end }
})
