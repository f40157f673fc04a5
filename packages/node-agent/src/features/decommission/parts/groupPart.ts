/**
 * One step in one group, taken by an agent that can read it. Reading, check and change happen in one process, with
 * nothing in between.
 */
import { checkRemoval, type MemberRemoval, type MembersView, nextRemovalStep } from "@coterie/election"
import { Effect } from "effect"

import { groupPhrase } from "../../../core/groupPhrase.ts"
import { findGroup } from "../../../engines/core/mayLead.ts"
import type { EngineHealth } from "../../../engines/EngineHealth.ts"
import type { Consent, Mode, PartReport } from "../../../engines/MemberRemover.ts"
import type { GroupIntent } from "../../drain/intents/Operation.ts"
import type { Executor } from "../../groups/executor.ts"
import type { Fence } from "../makeFence.ts"
import { successorBlockers, withFitSuccessor } from "./fitSuccessor.ts"

export interface GroupOrder {
  readonly intent: GroupIntent
  readonly consent: Consent
  readonly mode: Mode
  /** The fencing token of the agents' leader. */
  readonly token?: number | undefined
}

/** What the agent that takes a step brings to it. */
export interface Delegate {
  readonly readEngines: ReturnType<EngineHealth["Service"]["inspect"]>
  readonly fence: Fence
  readonly executor: Executor
}

/** What the history says about a handover. */
export const cause = { kind: "decommission", reason: "the old leader is being taken out" }

/** Fails with a sentence when the reading is of another cluster. */
export const stepInGroup = Effect.fnUntraced(function* (
  view: MembersView,
  { consent, intent, mode, token }: GroupOrder,
  { executor, fence, readEngines }: Delegate
): Effect.fn.Return<PartReport, string> {
  const { reading } = view
  const isSameDomain = intent.domain === undefined || intent.domain === reading.domain
  if (!isSameDomain || !reading.members.some(({ peerAddress }) => intent.witnesses.includes(peerAddress)))
    return yield* Effect.fail(`${groupPhrase(intent.group)} has none of the members that the operation began with`)
  const removal: MemberRemoval = { ...intent, ...consent, isCancelled: mode === "undo" }
  const read = yield* Effect.cached(Effect.map(readEngines, (engines) => findGroup(engines, intent.group)))
  const next = nextRemovalStep(removal, reading)
  const step = mode === "check" ? next : yield* withFitSuccessor(next, reading, removal, read)
  const old = reading.members.find(({ id }) => id === intent.old.id)
  const check = checkRemoval(removal, reading)
  const report: PartReport = {
    ...check,
    blockers: step._tag === "Blocked" ? step.blockers : [],
    isDone: step._tag === "Done",
    presence: old === undefined ? "removed" : old.answers ? "answers" : "silent"
  }
  if (mode === "check")
    return {
      ...report,
      blockers: [...report.blockers, ...(yield* successorBlockers(reading, removal, read))]
    }
  switch (step._tag) {
    case "Change": {
      const order = {
        group: intent.group,
        change: step.change,
        fence: fence(token),
        cause,
        read,
        acceptsUnchecked: consent.acceptsUnchecked
      }
      // A refusal is no failure, or the deposed leader would try the next agent.
      return yield* Effect.match(executor.changeMembers(view, order), {
        onSuccess: ({ _tag: outcome, ...said }) => ({ ...report, sent: { summary: step.summary, outcome, ...said } }),
        onFailure: (blocker) => ({ ...report, blockers: [blocker] })
      })
    }
    case "Start": {
      const { name } = step.newcomer
      return {
        ...report,
        waitsFor: `you to start ${name}`,
        start: { name, ...view.startCommand(step.newcomer) }
      }
    }
    case "Wait":
      return { ...report, waitsFor: step.waitsFor }
    case "Blocked":
    case "Done":
      return report
  }
})
