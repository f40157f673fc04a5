/** Waits for the drain of an agent. */
import { type Duration, Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { OverridesApi } from "../../drain/api.ts"
import { describeWorkloads } from "../../drain/cli/awaitEmpty.ts"
import { NotYet, patiently } from "./waiting.ts"

/** An agent that places leaders picks better successors than we do, so it gets this many polls to move them itself. */
const pollsForGroups = 5

/** Waits until the agent's leadership and shards have left it. */
export const awaitDrain = (id: string, limit: Duration.Duration) => {
  let polls = 0
  const attempt = Effect.gen(function* () {
    const { draining, holds } = yield* ask(OverridesApi, (agent) => agent.steering.nodeDrain({ params: { id } }))
    if (!draining) return yield* new NotYet({ reason: `the agent ${id} has not heard of its drain` })
    polls += 1
    const leaving = holds.filter(
      ({ kind, stays }) => stays === undefined && (kind !== "group" || polls <= pollsForGroups)
    )
    if (leaving.length > 0) return yield* new NotYet({ reason: `${id} still has ${describeWorkloads(leaving)}` })
  })
  return patiently(limit, attempt)
}
