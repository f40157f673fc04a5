/** What keeps a drain from moving a group's leader. */
import { fewOf, rule } from "@coterie/election/rules"
import type { LocalityAction } from "@coterie/locality"

import { groupPhrase } from "../../../core/groupPhrase.ts"

/** What the decisions about a group have shown since its leader last moved. */
export interface Setbacks {
  readonly failures: number
  /** Set once another attempt is unlikely to help. */
  readonly lastFailure?: string | undefined
  readonly noTarget?: string | undefined
}

/** After one failure, the next voter may well succeed. */
const failuresMax = 2

/** The newest decision does not show a failure, because it only waits for the next attempt. */
export const afterDecision = (before: Setbacks | undefined, action: LocalityAction): Setbacks | undefined => {
  if (action._tag !== "Transfer") {
    const { reason } = action
    if (reason._tag === "notLeader") return undefined
    const noTarget = reason._tag === "noTarget" ? reason.detail : undefined
    return before === undefined && noTarget === undefined ? undefined : { failures: 0, ...before, noTarget }
  }
  const { outcome } = action
  if (outcome._tag === "moved" || outcome._tag === "movedElsewhere") return undefined
  const failures = (before?.failures ?? 0) + 1
  const isLasting = failures >= failuresMax || (outcome._tag === "failed" && outcome.kind === "Unauthorized")
  const detail = outcome._tag === "failed" ? outcome.detail : "no other voter was seen to take over"
  return { failures, lastFailure: isLasting ? `the last transfer failed: ${detail}` : undefined }
}

/** A voter that has failed once is left out for a minute, which is no obstacle yet. */
export const obstacleIn = ({ failures, lastFailure, noTarget }: Setbacks): string | undefined =>
  failures === 0 ? noTarget : lastFailure

export const drainStuck = rule({
  code: "group.drainStuck",
  level: "problem",
  detect: ({ failing, node }: { readonly node: string; readonly failing: ReadonlyMap<string, string> }) => {
    const [first] = failing.values()
    return first === undefined ? [] : [{ members: [node], groups: [...failing.keys()], first }]
  },
  summary: ({ first, groups, members }) =>
    `${fewOf(members)} is draining, and cannot hand over ${fewOf(groups.map((group) => groupPhrase(group, "the engine's leader")))}: ${first}`,
  remedy: "fix that cause, or undrain the node",
  page: {
    meaning:
      "A draining node still leads a group, so its stop would cause an election. Only that node's agent reports this.",
    seen: "The engine has refused a handover for lack of permission, or two handovers in a row have failed.",
    remedy:
      "Fix the cause that the finding names. The agent tries each voter again after a minute, and then less often, down to once an hour. `coterie leader GROUP --transfer NODE` tries at once."
  }
})
