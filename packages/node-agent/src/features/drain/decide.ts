/** Decides about the whole cluster in the name of who asks. */
import type { Decision } from "@coterie/rebalancer"
import { Effect } from "effect"

import type { AgentBlocks } from "../../AgentBlocks.ts"
import { Caller } from "../../api/Caller.ts"
import { LeaderUnavailable, MutationRefused } from "../../api/problems.ts"
import { whyNoDecisions } from "./overrides.ts"

type Blocks = Pick<AgentBlocks["Service"], "config" | "decisions">

/** A decision without who asks for it and why. */
type Wanted = Decision extends infer D ? (D extends Decision ? Omit<D, "by" | "reason"> : never) : never

/** What is decided then; it is confirmed. */
export const decide = Effect.fnUntraced(function* (blocks: Blocks, wanted: Wanted) {
  const decisions = yield* decisionsOf(blocks, (detail) => new MutationRefused({ detail }))
  const { reason, who } = yield* Caller
  const asked = {
    by: who.slice(0, 128),
    ...(reason === undefined ? {} : { reason: reason.slice(0, 256) })
  }
  return yield* decisions.decide({ ...wanted, ...asked }).pipe(
    Effect.catchTags({
      DecisionRefused: ({ detail }) => Effect.fail(new MutationRefused({ detail })),
      DecisionsUnavailable: (error) => Effect.fail(unavailable(error))
    })
  )
})

/** Nobody leads, or the leader does not answer; who has to be started, the status of any agent says. */
export const unavailable = ({ detail }: { readonly detail: string }): LeaderUnavailable =>
  new LeaderUnavailable({ detail: `${detail}; coterie status says what to start, then ask again` })

/** The decisions; fails with the reason why there are none here. */
export const decisionsOf = <E>(
  { config, decisions }: Blocks,
  refuse: (detail: string) => E
): Effect.Effect<NonNullable<Blocks["decisions"]>, E> =>
  decisions === undefined
    ? Effect.fail(refuse(whyNoDecisions(config) ?? "this agent takes part in no election"))
    : Effect.succeed(decisions)
