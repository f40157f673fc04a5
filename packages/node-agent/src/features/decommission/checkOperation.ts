/** The check of a whole operation, which changes nothing: every blocker, and the steps. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { hasLeft, type Operation, serversOf } from "../drain/intents/Operation.ts"
import { agentsFacts, followUpsOf } from "./agentsFacts.ts"
import { listSteps } from "./changeList.ts"
import { agentBlockers, type AgentsFacts, tooFewVoters } from "./core/agentsOutlook.ts"
import { dependentAgents } from "./core/dependentAgents.ts"
import type { Survey } from "./groupDelegates.ts"
import { partsOf } from "./parts/partsOf.ts"
import type { Progress } from "./responses.ts"

/** The operation's report before anything is known about its parts. */
export const blankProgress = ({ node, replacement, state, stepCounts }: Operation): Progress => {
  const stepsTotal = stepCounts.reduce((sum, count) => sum + count, 0)
  const stepsDone = state === "done" ? stepsTotal : 0
  const lists = { steps: [], changes: [], blockers: [], warnings: [], followUps: [] }
  return { member: node, replacement: replacement?.name, state, stepsDone, stepsTotal, ...lists }
}

/** What an operation is checked against, besides its parts. */
export interface Circumstances {
  /** The stored operations. */
  readonly all: ReadonlyArray<Operation>
  readonly survey: Survey
  /** Why the operation may lack parts that the node has. */
  readonly unresolved?: Progress["blockers"]
}

/** Returns the plan, and the operation with its counts of steps. */
export const checkOperation = Effect.fnUntraced(function* (
  unchecked: Operation,
  { all, survey, unresolved = [] }: Circumstances
) {
  const { consent, node, replacement } = unchecked
  const reports = yield* Effect.all(partsOf(unchecked, "check"), { concurrency: 8 })
  const operation = { ...unchecked, stepCounts: reports.map(({ steps }) => steps.length) }
  const facts = yield* agentsFacts(operation, all, [...survey.keys()])
  // The first part is the drain.
  const presences = reports.slice(1).map(({ presence }) => presence)
  const isComplete = unresolved.length === 0 && !presences.includes(undefined)
  // An agent that answers says nothing about the engine beside it.
  const answers =
    presences.length === 0 ? facts.isAlive : presences.includes("answers") && !presences.includes("silent")
  const isFalselyDead = consent.isDead === true && isComplete && answers
  const retired = all.filter((other) => hasLeft(other) && other.node === replacement?.name)
  const staying = (yield* (yield* Membership).members).filter(({ id }) => facts.staying.includes(id))
  const amongAgents = agentBlockers(facts)
  const tooFew = yield* checkVoters(operation, facts, amongAgents.length > 0)
  const blockers = [
    ...unresolved,
    ...(isFalselyDead ? [{ problem: `${node} answers`, remedy: "leave --dead out" }] : []),
    ...retired.map((other) => ({
      problem: `${other.node} is decommissioned`,
      remedy: `run coterie recommission ${other.node} first`
    })),
    ...amongAgents,
    ...tooFew.blockers,
    ...dependentAgents(staying, serversOf(operation)?.servers ?? []),
    ...reports.flatMap((report) => report.blockers)
  ]
  const plan: Progress = {
    ...blankProgress(operation),
    state: "planned",
    blockers,
    warnings: [...reports.flatMap(({ warnings }) => warnings), ...tooFew.warnings],
    // The steps of some parts alone would mislead.
    ...(isComplete && {
      steps: [...reports.flatMap(({ steps }) => steps), ...(yield* listSteps(operation))],
      followUps: followUpsOf(operation, facts)
    })
  }
  return { operation, plan }
})

/**
 * Without a leader, a platform repairs nothing. Elsewhere the engine depends less on the agents, so a warning is
 * enough.
 */
const checkVoters = Effect.fnUntraced(function* (
  { agents, consent }: Operation,
  facts: AgentsFacts,
  isBlocked: boolean
) {
  const found = isBlocked || consent.allowsFewer === true ? [] : tooFewVoters(facts, agents?.successor?.votes !== false)
  return (yield* OpenEngines).all.some((engine) => engine.isHosted())
    ? { blockers: found, warnings: [] }
    : { blockers: [], warnings: found.map(({ problem }) => problem) }
})
