/** When two sentences about a Valkey Cluster are the same problem. */
import type { Diagnosis } from "../../../runtime/status/core/problemChanges.ts"

/** A problem goes by its first clause, so it lasts when only its details or the server in its remedy change. */
export const slotDiagnosis = (sentences: ReadonlyArray<string>): Diagnosis => {
  const problems = sentences.map((sentence) => ({
    sentence,
    faults: [sentence.replace(/^(valkey: .*?)(?:: |; | \().*/s, "$1")]
  }))
  return { problems, faults: new Set(problems.flatMap(({ faults }) => faults)) }
}
