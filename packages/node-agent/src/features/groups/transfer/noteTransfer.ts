/** Remembers who asked for a transfer, so that every agent can say why the next leader leads. */
import { Effect } from "effect"

import { Caller } from "../../../api/Caller.ts"
import { Groups } from "../Groups.ts"
import type { HandOver } from "../history/LeaderChange.ts"

/** Tells the other agents that the caller asks for this transfer; returns its cause, and `end` to say how it ended. */
export const noteHandOver = Effect.fnUntraced(function* (wanted: Omit<HandOver, "cause">) {
  const { reason, who } = yield* Caller
  const cause = { kind: "operator", who, ...(reason === undefined ? {} : { reason }) }
  const end = yield* (yield* Groups).observer.noteHandOver({ ...wanted, cause })
  return { cause, end }
})
