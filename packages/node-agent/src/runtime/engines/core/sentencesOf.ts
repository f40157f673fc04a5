/** Findings as the lists of sentences that reports carry. */
import type { Finding } from "@coterie/election"

import { sentenceOf } from "./diagnose.ts"

/** Outages and problems are `problems`. */
export const sentencesOf = (findings: ReadonlyArray<Finding>) => ({
  problems: findings.filter(({ level }) => level !== "note").map(sentenceOf),
  notes: findings.filter(({ level }) => level === "note").map(sentenceOf)
})
