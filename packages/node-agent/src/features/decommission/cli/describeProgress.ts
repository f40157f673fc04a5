/** An operation in words. */
import { shellLine } from "@coterie/election/rules"

import { toGo } from "../../../cli/print/progressLine.ts"
import type { Progress } from "../responses.ts"

/** The dry run: steps, warnings and what the operator must do afterwards. */
export const describePlan = (plan: Progress): ReadonlyArray<string> => [
  plan.steps.length === 0 && plan.blockers.length > 0
    ? `${titleOf(plan)} cannot be planned yet`
    : `${titleOf(plan)} takes these steps:`,
  ...numbered(plan.steps),
  ...plan.warnings.map((warning) => `warning: ${warning}`),
  ...followUps(plan)
]

/** Each blocker with its remedy. */
export const describeBlockers = ({ blockers }: Pick<Progress, "blockers">): ReadonlyArray<string> =>
  blockers.map(({ problem, remedy }) => `blocked: ${problem}; ${remedy}`)

/** The commands for the new node and its agent, ready to be pasted into a shell. */
export const describeStart = ({ join, start }: Pick<Progress, "join" | "start">): ReadonlyArray<string> =>
  start === undefined
    ? []
    : [
        `start ${start.name} now:`,
        ...commandLines(start),
        ...(join === undefined ? [] : ["and write the file of its agent there:", ...commandLines(join)])
      ]

const commandLines = ({ command, notes }: NonNullable<Progress["start"]>) =>
  [shellLine(command), ...notes].map((line) => `  ${line}`)

/** Such as "[####------] 2/5 waiting for n4 to catch up, about 8s to go". */
export const progressBar = ({ blockers, etaMs, stepsDone, stepsTotal, waitsFor }: Progress): string => {
  const filled = Math.floor((10 * stepsDone) / Math.max(1, stepsTotal))
  const doing = blockers.length > 0 ? "blocked" : waitsFor === undefined ? "working" : `waiting for ${waitsFor}`
  return `[${"#".repeat(filled).padEnd(10, "-")}] ${stepsDone}/${stepsTotal} ${doing}${toGo(etaMs)}`
}

/** The operation's state in one line. */
export const describeState = (progress: Progress): string => {
  const { member, replacement, state } = progress
  if (state === "done")
    return replacement === undefined ? `${member} is decommissioned` : `${replacement} has replaced ${member}`
  if (state === "cancelled") return `${titleOf(progress)} is cancelled`
  return `${state === "cancelling" ? "cancelling: " : ""}${titleOf(progress)}: ${progressBar(progress)}`
}

/** What is left for the operator to do. */
export const followUps = (progress: Progress): ReadonlyArray<string> =>
  progress.followUps.length === 0 ? [] : ["left for you to do, in this order:", ...numbered(progress.followUps)]

const titleOf = ({ member, replacement }: Progress): string =>
  replacement === undefined ? `decommissioning ${member}` : `replacing ${member} with ${replacement}`

const numbered = (lines: ReadonlyArray<string>) => lines.map((line, index) => `  ${index + 1}. ${line}`)
