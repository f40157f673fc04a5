/** The simple way for a custom feature to report problems: as plain sentences. */
import type { Finding, Unchecked } from "@coterie/election"
import { Effect } from "effect"

import { bySentence } from "../../core/sentencesOf.ts"
import { featureProblem } from "./core/rules.ts"
import type { FindingSource } from "./FindingSource.ts"

/** What a feature reports for the status. A sentence without a finding gets the code `feature.problem`. */
export interface Findings {
  /** What is wrong and what to do, one sentence each; the worst first. */
  readonly problems: ReadonlyArray<string>
  /** What is worth knowing though nothing is wrong. */
  readonly notes?: ReadonlyArray<string>
  /** The same problems and notes with their codes. */
  readonly findings?: ReadonlyArray<Finding>
  /** What could not be checked. */
  readonly unchecked?: ReadonlyArray<Unchecked>
  /** When the facts were read, in RFC 3339, if that was earlier than now. */
  readonly asOf?: string
}

/**
 * One check of a `watch`. A problem is identified by the first of its `faults`, and stays open while that lasts and any
 * problem is shown.
 */
interface Diagnosis {
  readonly problems: ReadonlyArray<{ readonly sentence: string; readonly faults: ReadonlyArray<string> }>
  readonly faults: ReadonlySet<string>
  /** Another source shows a problem. */
  readonly hasOtherProblems?: boolean
}

/** A source of problems. They show in `coterie status`, and those that last also in events, logs and a metric. */
export interface ProblemSource {
  /** If it throws or takes more than 9 s, that is reported as its problem. */
  readonly read: Effect.Effect<Findings>
  /**
   * Replaces the default watch, which calls `read` every three heartbeats. It runs forever and passes each diagnosis to
   * `report`, which returns whether a new problem awaits its confirmation. Like any other loop, it fails liveness if it
   * dies.
   */
  watch?(report: (diagnosis: Diagnosis) => Effect.Effect<boolean>): Effect.Effect<never>
}

/** The given findings, and one more for each sentence that none of them stands for. Custom features send such sentences. */
const findingsIn = (
  source: string,
  {
    findings = [],
    notes = [],
    problems
  }: Pick<Findings, "problems"> & { readonly [Key in "findings" | "notes"]?: Findings[Key] | undefined }
): ReadonlyArray<Finding> => {
  const coded = bySentence(findings)
  const plain = (level: "note" | "problem", all: ReadonlyArray<string>) =>
    featureProblem
      .find({ level, sentences: all.filter((sentence) => !coded.has(sentence)) })
      .map((finding) => Object.assign(finding, { source }))
  return [...findings, ...plain("problem", problems), ...plain("note", notes)]
}

const checkOf = (source: string, { faults, hasOtherProblems = false, problems }: Diagnosis) => ({
  findings: problems.flatMap(({ faults: [fault], sentence }) =>
    findingsIn(source, { problems: [sentence] }).map((finding) =>
      Object.assign(finding, { subject: fault ?? sentence })
    )
  ),
  isHidden: ({ subject = "" }: Finding) => (problems.length > 0 || hasOtherProblems) && faults.has(subject)
})

export const asFindingSource = (name: string, source: ProblemSource): FindingSource => {
  const watch = source.watch?.bind(source)
  return {
    read: Effect.map(source.read, (found) => ({ ...found, findings: findingsIn(name, found) })),
    watch: watch && ((report) => watch((diagnosis) => report(checkOf(name, diagnosis))))
  }
}
