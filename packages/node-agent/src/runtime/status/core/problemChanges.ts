/** When a problem begins and when it is over. A worse problem may replace its sentence in `status`; that does not end it. */

/** A problem: its sentence, and the faults that it reports. */
export interface Problem {
  readonly sentence: string
  /** Keys made by `fault`. Without any, the problem is over when `status` drops its sentence. */
  readonly faults: ReadonlyArray<string>
}

/** What is wrong at one moment. */
export interface Diagnosis {
  /** The worst first; empty when all is well. */
  readonly problems: ReadonlyArray<Problem>
  /** Every fault that lasts, also those that no sentence reports. */
  readonly faults: ReadonlySet<string>
  /** Another source reports a problem, which may have replaced a sentence of this one. */
  readonly hasOtherProblems?: boolean
}

/** The key of a fault. `subject` is an agent. */
export const fault = (kind: "goneAgent" | "unreadEngine" | "noAgentLeader", subject = ""): string =>
  `${kind} ${subject}`

/** What is remembered between two checks. */
export interface ProblemMemory {
  /** Sentences of the last check. */
  readonly seen: ReadonlySet<string>
  /** Problems that began and are not over, oldest first. */
  readonly open: ReadonlyArray<Problem>
}

/** The memory before the first check. */
export const noProblems: ProblemMemory = { seen: new Set(), open: [] }

/** What one check changes. */
export interface ProblemChanges {
  readonly began: ReadonlyArray<string>
  readonly ended: ReadonlyArray<string>
  /** Lasting problems that `status` names. At least 1 while a new sentence replaces an open one. */
  readonly count: number
  /** A problem awaits its second check. */
  readonly isUnconfirmed: boolean
}

/** Replaced problems that stay open at most: an engine's error text may differ each time. */
const replacedMax = 100

/** Applies one check. A problem begins when two consecutive checks find it, so that a transfer raises no alarm. */
export const applyDiagnosis = (
  { open, seen }: ProblemMemory,
  { faults, hasOtherProblems = false, problems }: Diagnosis
): readonly [ProblemMemory, ProblemChanges] => {
  const now = new Set(problems.map(({ sentence }) => sentence))
  const told = new Set(open.map(({ sentence }) => sentence))
  const unreported = problems.filter(({ sentence }) => !told.has(sentence))
  const began = unreported.filter(({ sentence }) => seen.has(sentence))
  const named = [...open.filter(({ sentence }) => now.has(sentence)), ...began]
  const dropped = open.filter(({ sentence }) => !now.has(sentence))
  // When `status` says ok, events must agree, even if the state of some replica is unknown.
  const replaced = dropped
    .filter((trouble) => (now.size > 0 || hasOtherProblems) && trouble.faults.some((key) => faults.has(key)))
    .slice(-replacedMax)
  return [
    { seen: now, open: [...replaced, ...named] },
    {
      began: began.map(({ sentence }) => sentence),
      ended: dropped.filter((trouble) => !replaced.includes(trouble)).map(({ sentence }) => sentence),
      count: Math.max(named.length, Math.min(1, now.size, replaced.length)),
      isUnconfirmed: unreported.length > began.length
    }
  ]
}

/** A diagnosis of plain sentences: each problem lasts as long as its sentence. */
export const diagnosisOf = (sentences: ReadonlyArray<string>): Diagnosis => ({
  problems: sentences.map((sentence) => ({ sentence, faults: [] })),
  faults: new Set()
})
