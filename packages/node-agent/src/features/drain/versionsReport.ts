/** Which version of the decisions each agent has. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { askFor } from "../../api/forward.ts"
import { asOf } from "../../api/responses.ts"
import { versionLabel } from "../../runtime/cluster/memberLabels.ts"
import { gather } from "../../runtime/peers/gather.ts"
import { Overrides } from "./Overrides.ts"
import { OverridesReport, type VersionsReport } from "./responses.ts"

/** An agent that does not answer has a `detail` instead of a version. */
export const versionsReport = Effect.gen(function* () {
  const { members, self } = yield* Membership
  const latest = yield* (yield* Overrides).latest()
  const agents = (yield* members).filter(
    ({ metadata, state }) => state !== "left" && (state === "dead" || versionLabel in metadata)
  )
  const dead = new Set(agents.filter(({ state }) => state === "dead").map(({ id }) => id))
  const { answers, silent } = yield* gather(
    agents.map(({ id }) => id),
    (node) => versionAt(node, dead.has(node))
  )
  const found = [
    ...answers.map(({ agent, value }) => ({ node: agent, version: value })),
    ...silent.map(({ agent, error }) => ({ node: agent, detail: error }))
  ]
  return {
    schema: "steering-versions/v1",
    node: self,
    asOf: yield* asOf,
    // Without a leader, the newest copy stands in for it.
    version: Math.max(latest.version, ...answers.map(({ value = 0 }) => value)),
    agents: found.toSorted((one, other) => (one.node < other.node ? -1 : 1))
  } satisfies VersionsReport
})

const versionAt = Effect.fnUntraced(function* (node: string, isDead: boolean) {
  if (node === (yield* Membership).self) return (yield* (yield* Overrides).current).version
  if (isDead) return yield* Effect.fail("its agent is dead")
  return (yield* askFor(node, { schema: OverridesReport, url: "/v1/steering/local" })).version
})
