/** The parts of an operation, in the order in which they run. */
import { Effect } from "effect"

import { blocked, type Mode, type PartReport } from "../../../engines/MemberRemover.ts"
import { intentsOf, type Operation } from "../../drain/intents/Operation.ts"
import { unreadableRemedy } from "../groupDelegates.ts"
import { ownLease } from "../makeFence.ts"
import { MemberDrivers } from "../MemberDrivers.ts"
import { stepInDrain } from "./drainPart.ts"
import { stepInEngine } from "./enginePart.ts"

/** Each effect takes one fresh reading, and at most one step. */
export const partsOf = (operation: Operation, mode: Mode) => {
  const { consent, groups } = operation
  const inGroups = groups.map((intent) =>
    ownToken.pipe(
      Effect.flatMap((token) => MemberDrivers.use((drivers) => drivers.groups.step({ intent, consent, mode, token }))),
      Effect.map((report) => (groups.length > 1 ? named(intent.group, report) : report)),
      Effect.catch((problem) => Effect.succeed(blocked(problem, unreadableRemedy)))
    )
  )
  const inEngines = intentsOf(operation).map((intent) =>
    Effect.flatMap(ownToken, (token) => stepInEngine(intent, consent, mode, token))
  )
  const parts: ReadonlyArray<
    Effect.Effect<PartReport, never, MemberDrivers | Effect.Services<ReturnType<typeof stepInDrain>>>
  > = [stepInDrain(operation, mode), ...inGroups, ...inEngines]
  return parts
}

/** Undefined outside the leader's loop, where steps are only checked. */
const ownToken = Effect.map(ownLease, (lease) => lease?.token)

const named = (group: string, report: PartReport): PartReport => {
  const { blockers, sent, steps, waitsFor, warnings } = report
  const inGroup = (text: string) => `${text} (group ${group})`
  return {
    ...report,
    steps: steps.map(inGroup),
    warnings: warnings.map(inGroup),
    blockers: blockers.map(({ problem, remedy }) => ({ problem: inGroup(problem), remedy })),
    waitsFor: waitsFor === undefined ? undefined : inGroup(waitsFor),
    sent: sent && { ...sent, summary: inGroup(sent.summary) }
  }
}
