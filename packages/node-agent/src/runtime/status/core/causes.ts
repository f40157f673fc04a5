/**
 * One cause, such as a dead machine, can lie behind many findings. Programs get all of them, and people read only the
 * cause.
 */
import type { Finding } from "@coterie/election"
import { findingKey, resolve } from "@coterie/election/rules"

import { sentenceOf } from "../../../core/sentencesOf.ts"

type Related = Finding & { readonly role?: string | undefined }

/**
 * As `resolve`, but a finding that one of the `causes` explains is marked instead of dropped. A cause replaces a
 * finding with its code and subject.
 */
export const resolveWithCauses = (
  causes: ReadonlyArray<Finding>,
  found: ReadonlyArray<Finding>,
  muted: ReadonlyArray<string>
): { readonly findings: ReadonlyArray<Related>; readonly muted: ReadonlyArray<Finding> } => {
  const others = found.filter(
    (one) => !causes.some(({ code, subject }) => code === one.code && subject === one.subject)
  )
  const folded = resolve([...causes, ...others], { muted })
  if (causes.length === 0) return folded
  const shown = new Set(folded.findings.map(findingKey))
  const bare = causes.map((cause) => ({ ...cause, explains: [], explainsAll: [], role: "cause" }))
  const all = resolve([...bare, ...others], { muted })
  const mark = (finding: Finding): Related =>
    shown.has(findingKey(finding)) ? finding : { ...finding, role: "consequence" }
  return { ...all, findings: all.findings.map(mark) }
}

/** Splits the sentences of a status into those to show, with the causes first, and the consequences. */
export const causesFirst = (sentences: ReadonlyArray<string>, findings: ReadonlyArray<Related> = []) => {
  const roles = new Map(findings.map((finding) => [sentenceOf(finding), finding.role]))
  const withRole = (role: string) => sentences.filter((sentence) => roles.get(sentence) === role)
  const rest = sentences.filter((sentence) => !["cause", "consequence"].includes(roles.get(sentence) ?? ""))
  return { shown: [...withRole("cause"), ...rest], consequences: withRole("consequence") }
}
