/** When two sentences about a Valkey Cluster are the same problem. */
import { rowsOf, type ShardRow } from "../../../engines/valkey/health/core/clusterTable.ts"
import type { Diagnosis } from "../../../runtime/status/core/problemChanges.ts"

/** A problem goes by its first clause, so it lasts when only its details or the server in its remedy change. */
export const slotDiagnosis = (sentences: ReadonlyArray<string>): Diagnosis => {
  const problems = sentences.map((sentence) => ({
    sentence,
    faults: [sentence.replace(/^(valkey: .*?)(?:: |; | \().*/s, "$1")]
  }))
  return { problems, faults: new Set(problems.flatMap(({ faults }) => faults)) }
}

/** Whether a sentence about moves says what the cluster's findings say already: that slots are open, or that a server refuses the agent. */
export const repeatsFinding = (table: ReadonlyArray<ShardRow>, sentence: string): boolean =>
  sentence.includes(" has slots open ") ||
  table
    .flatMap(rowsOf)
    .some(({ address, failure }) => failure?.isRefusal === true && sentence.includes(`${address} refuses `))
