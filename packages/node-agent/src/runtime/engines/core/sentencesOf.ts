/** Findings as the lists of sentences that reports carry. */
import type { Finding } from "@coterie/election"

import { sentenceOf } from "./diagnose.ts"

/** One long line of commands may cure several hosts, and must run only once. */
const withoutRepeat = (finding: Finding, index: number, all: ReadonlyArray<Finding>): Finding =>
  finding.code.endsWith(".badLayout") &&
  finding.command?.includes(" && ") === true &&
  all.findIndex(({ command }) => command === finding.command) < index
    ? { ...finding, remedy: "the commands above mend this too", command: undefined }
    : finding

/** Outages and problems are `problems`. */
export const sentencesOf = (findings: ReadonlyArray<Finding>) => ({
  problems: findings
    .filter(({ level }) => level !== "note")
    .map(withoutRepeat)
    .map(sentenceOf),
  notes: findings.filter(({ level }) => level === "note").map(sentenceOf)
})
