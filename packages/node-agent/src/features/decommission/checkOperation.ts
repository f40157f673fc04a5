/** The check of a whole operation, which changes nothing: every blocker, and the steps. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { agentsFacts, followUpsOf } from "./agentsFacts.ts"
import { agentBlockers } from "./core/agentsOutlook.ts"
import { hasLeft, type Operation } from "./Operation.ts"
import { partsOf } from "./parts/partsOf.ts"
import type { Progress } from "./responses.ts"

/** The operation's report before anything is known about its parts. */
export const blankProgress = ({ node, replacement, state, stepCounts }: Operation): Progress => {
  const stepsTotal = stepCounts.reduce((sum, count) => sum + count, 0)
  const stepsDone = state === "done" ? stepsTotal : 0
  const lists = { steps: [], changes: [], blockers: [], warnings: [], followUps: [] }
  return { member: node, replacement: replacement?.name, state, stepsDone, stepsTotal, ...lists }
}

/** Returns the plan, and the operation with its counts of steps. `all` are the stored operations. */
export const checkOperation = Effect.fnUntraced(function* (
  unchecked: Operation,
  all: ReadonlyArray<Operation>
) {
  const { consent, node, replacement } = unchecked
  const reports = yield* Effect.all(partsOf(unchecked, "check"), { concurrency: 8 })
  const operation = { ...unchecked, stepCounts: reports.map(({ steps }) => steps.length) }
  const presences = new Set(reports.map(({ presence }) => presence))
  const agent = (yield* (yield* Membership).members).find(({ id }) => id === node)
  const answers = presences.has("answers") || (agent?.state === "alive" && !presences.has("removed"))
  const isFalselyDead = consent.isDead === true && answers && !presences.has("silent")
  const retired = all.find((other) => hasLeft(other) && other.node === replacement?.name)
  const blockers = [
    ...(isFalselyDead ? [{ problem: `${node} answers`, remedy: "leave --dead out" }] : []),
    ...(retired === undefined
      ? []
      : [
          {
            problem: `${retired.node} is decommissioned`,
            remedy: `run coterie recommission ${retired.node} first`
          }
        ]),
    ...agentBlockers(yield* agentsFacts(operation, all)),
    ...reports.flatMap((report) => report.blockers)
  ]
  const plan: Progress = {
    ...blankProgress(operation),
    state: "planned",
    steps: reports.flatMap(({ steps }) => steps),
    blockers,
    warnings: reports.flatMap(({ warnings }) => warnings),
    followUps: yield* followUpsOf(operation, all)
  }
  return { operation, plan }
})
