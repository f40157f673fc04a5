/** Which version of the decisions each agent has. */
import { type Member, Membership } from "@coterie/membership"
import { Effect } from "effect"

import { askFor } from "../../api/forward.ts"
import { asOf } from "../../api/responses.ts"
import { versionLabel } from "../../runtime/cluster/memberLabels.ts"
import { Overrides } from "./Overrides.ts"
import { OverridesReport, type VersionsReport } from "./responses.ts"

const concurrency = 32

/** An agent that does not answer has a `detail` instead of a version. */
export const versionsReport = Effect.gen(function* () {
  const { members, self } = yield* Membership
  const latest = yield* (yield* Overrides).latest()
  const agents = (yield* members).filter(
    ({ metadata, state }) => state !== "left" && (state === "dead" || versionLabel in metadata)
  )
  const found = yield* Effect.forEach(agents, versionAt, { concurrency })
  return {
    schema: "steering-versions/v1",
    node: self,
    asOf: yield* asOf,
    // Without a leader, the newest copy stands in for it.
    version: Math.max(latest.version, ...found.map(({ version = 0 }) => version)),
    agents: found.toSorted((one, other) => (one.node < other.node ? -1 : 1))
  } satisfies VersionsReport
})

const versionAt = Effect.fnUntraced(function* ({ id: node, state }: Member) {
  const found = (fields: Omit<VersionsReport["agents"][number], "node">) => ({ node, ...fields })
  if (node === (yield* Membership).self)
    return found({ version: (yield* (yield* Overrides).current).version })
  if (state === "dead") return found({ detail: "its agent is dead" })
  return yield* Effect.match(askFor(node, { schema: OverridesReport, url: "/v1/steering/local" }), {
    onFailure: (detail) => found({ detail }),
    onSuccess: ({ version }) => found({ version })
  })
})
