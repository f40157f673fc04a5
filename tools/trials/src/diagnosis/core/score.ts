/** Counts the faults that `coterie check` names, and those that the engine's own tools name right after it. */
import { names } from "./brokenDemands.ts"
import type { Harm, History } from "./History.ts"

/** How one fault was diagnosed. */
export interface Score {
  readonly fault: string
  readonly byCoterie: boolean
  readonly byOwnTools: boolean
}

/** One score for each fault of the history. */
export const scoresOf = ({ complaints, faults, looks }: History): ReadonlyArray<Score> => {
  const look = looks.findLast(({ phase, source }) => phase === "sick" && source === "check")
  return faults.map((fault) => ({
    fault: fault.name,
    byCoterie: look !== undefined && names(look, fault),
    byOwnTools: mentions(complaints.join("\n"), fault)
  }))
}

/**
 * The tools have the easier task: a complaint about the right members counts whatever cause it gives, and so does the
 * cause alone.
 */
const mentions = (text: string, { members, words }: Harm): boolean =>
  (members.length > 0 && members.every((name) => new RegExp(`\\b${name}\\b`).test(text))) ||
  (words !== undefined && new RegExp(words, "i").test(text))
