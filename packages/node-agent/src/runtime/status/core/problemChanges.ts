/** When a problem begins and ends. Its identity is the key of its finding, so a change of its sentence is no event. */
import type { Finding } from "@coterie/election"
import { findingKey } from "@coterie/election/rules"

/** The result of one check. */
export interface Checked {
  readonly findings: ReadonlyArray<Finding>
  /** Whether a problem that is no longer among `findings` still holds, and is only hidden by another one. It then stays open. */
  readonly isHidden?: ((open: Finding) => boolean) | undefined
}

/** What is remembered between two checks. */
export interface ProblemMemory {
  /** The keys of the last check's problems. */
  readonly seen: ReadonlySet<string>
  /** The problems that have begun and not ended, as they were when they began. */
  readonly open: ReadonlyArray<Finding>
}

export const noProblems: ProblemMemory = { seen: new Set(), open: [] }

/** What one check changes. */
export interface ProblemChanges {
  readonly began: ReadonlyArray<Finding>
  readonly ended: ReadonlyArray<Finding>
  /** The confirmed problems that `status` shows. At least 1 while an unconfirmed problem hides an open one. */
  readonly count: number
  /** A problem awaits its second check. */
  readonly isUnconfirmed: boolean
}

/** Limits the hidden problems that stay open, because a custom feature may word its problem differently each time. */
const hiddenMax = 100

/** A problem begins when two consecutive checks find it, so that a leader transfer raises no alarm. Notes are ignored. */
export const applyCheck = (
  { open, seen }: ProblemMemory,
  { findings, isHidden = () => false }: Checked
): readonly [ProblemMemory, ProblemChanges] => {
  const problems = findings.filter(({ level }) => level !== "note")
  const now = new Set(problems.map(findingKey))
  const known = new Set(open.map(findingKey))
  const fresh = problems.filter((finding) => !known.has(findingKey(finding)))
  const began = fresh.filter((finding) => seen.has(findingKey(finding)))
  const shown = [...open.filter((finding) => now.has(findingKey(finding))), ...began]
  const dropped = open.filter((finding) => !now.has(findingKey(finding)))
  const hidden = dropped.filter(isHidden).slice(-hiddenMax)
  return [
    { seen: now, open: [...hidden, ...shown] },
    {
      began,
      ended: dropped.filter((finding) => !hidden.includes(finding)),
      count: Math.max(shown.length, Math.min(1, now.size, hidden.length)),
      isUnconfirmed: fresh.length > began.length
    }
  ]
}
