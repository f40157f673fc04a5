/** Remembers who asked for a hand-over, so that every agent can say why the next leader leads. */
import { Effect } from "effect"

import type { AgentBlocks } from "../../../AgentBlocks.ts"
import { Caller } from "../../../api/Caller.ts"
import type { HandOver } from "../history/LeaderChange.ts"
import type { EndHandOver } from "./recentTransfers.ts"

/** Tells the other agents that the caller asks for this hand-over; returns its cause, and `end` to say how it ended. */
export const noteHandOver = Effect.fnUntraced(function* (
  { store }: Pick<AgentBlocks["Service"], "store">,
  wanted: Omit<HandOver, "cause">
) {
  const { reason, who } = yield* Caller
  const cause = { kind: "operator", who, ...(reason === undefined ? {} : { reason }) }
  const end: EndHandOver =
    store === undefined ? () => Effect.void : yield* store.noteHandOver({ ...wanted, cause })
  return { cause, end }
})
