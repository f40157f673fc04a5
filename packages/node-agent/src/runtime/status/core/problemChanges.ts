/**
 * When a problem begins and ends. It lasts as long as the key of its finding. If its sentence changes meanwhile, as
 * when another failure would now stop a group, the new sentence is announced too, and all of them end together.
 */
import type { Finding } from "@coterie/election"
import { findingKey } from "@coterie/election/rules"

import { sentenceOf } from "../../../core/sentencesOf.ts"

/** The result of one check. */
export interface Checked {
  readonly findings: ReadonlyArray<Finding>
  /**
   * Whether a problem that is no longer among `findings` still holds, and is only hidden by another one. It then stays
   * open.
   */
  readonly isHidden?: ((open: Finding) => boolean) | undefined
}

/** What is remembered between two checks. */
export interface ProblemMemory {
  /** The problems of the last check. */
  readonly seen: ReadonlyArray<Finding>
  /** The problems that were announced and have not ended, oldest first. */
  readonly open: ReadonlyArray<Finding>
}

export const noProblems: ProblemMemory = { seen: [], open: [] }

/** What one check changes. */
export interface ProblemChanges {
  readonly began: ReadonlyArray<Finding>
  readonly ended: ReadonlyArray<Finding>
  /** The confirmed problems that `status` shows. At least 1 while an unconfirmed problem hides an open one. */
  readonly count: number
  /** A problem awaits its second check. */
  readonly isUnconfirmed: boolean
}

/** Limits the announcements that stay open without being shown, because an engine's error text may differ each time. */
const hiddenMax = 100

const keysOf = (findings: ReadonlyArray<Finding>) => new Set(findings.map(findingKey))

const textOf = (finding: Finding): string => findingKey(finding) + sentenceOf(finding)

const textsOf = (findings: ReadonlyArray<Finding>) => new Set(findings.map(textOf))

/** A problem begins when two consecutive checks find it, so that a leader transfer raises no alarm. Notes are ignored. */
export const applyCheck = (
  { open, seen }: ProblemMemory,
  { findings, isHidden = () => false }: Checked
): readonly [ProblemMemory, ProblemChanges] => {
  const problems = findings.filter(({ level }) => level !== "note")
  const lasting = keysOf(problems)
  const known = keysOf(open)
  const seenKeys = keysOf(seen)
  const shown = textsOf(problems)
  const announced = textsOf(open)
  const seenTexts = textsOf(seen)
  const fresh = problems.filter((one) => !announced.has(textOf(one)))
  const began = fresh.filter((one) =>
    known.has(findingKey(one)) ? seenTexts.has(textOf(one)) : seenKeys.has(findingKey(one))
  )
  const current = [...open.filter((one) => shown.has(textOf(one))), ...began]
  const replaced = open.filter((one) => !current.includes(one))
  const hidden = replaced.filter((one) => lasting.has(findingKey(one)) || isHidden(one)).slice(-hiddenMax)
  const confirmed = problems.filter((one) => known.has(findingKey(one)) || began.includes(one))
  return [
    { seen: problems, open: [...hidden, ...current] },
    {
      began,
      ended: replaced.filter((one) => !hidden.includes(one)),
      count: Math.max(confirmed.length, Math.min(1, problems.length, hidden.length)),
      isUnconfirmed: fresh.length > began.length
    }
  ]
}
