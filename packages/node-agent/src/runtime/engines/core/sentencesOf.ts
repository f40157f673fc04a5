/** Findings as the lists of sentences that reports carry. */
import type { Finding } from "@coterie/election"

import { fewOf } from "../../../core/listed.ts"
import { sentenceOf } from "./diagnose.ts"

/** Outages and problems are `problems`. A last note counts the `muted` findings. */
export const sentencesOf = (findings: ReadonlyArray<Finding>, muted: ReadonlyArray<Finding> = []) => ({
  problems: findings.filter(({ level }) => level !== "note").map(sentenceOf),
  notes: [
    ...findings.filter(({ level }) => level === "note").map(sentenceOf),
    ...(muted.length === 0 ? [] : [countMuted(muted)])
  ]
})

const countMuted = (muted: ReadonlyArray<Finding>): string =>
  `${muted.length} ${muted.length === 1 ? "finding is" : "findings are"} muted: ${fewOf([...new Set(muted.map(({ code }) => code))])}`
