/** Reads a question at the owner, and checks it with the user's schema. */
import { Predicate } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import { readsNotes } from "./Annotated.ts"
import type { NoAnswer } from "./Attempt.ts"
import { decodeAnnotated, decodeValue, describeThrown, type Encoded } from "./values.ts"

/** The question as the handler gets it, or the refusal. */
export type Checked = { readonly _tag: "Valid"; readonly question: unknown } | NoAnswer

/** A refusal names this many problems, in this many characters. */
const issuesMax = 5
const detailLengthMax = 1000

/** Returns a promise only when the schema does. Never throws or rejects. */
export const checkQuestion = (encoded: Encoded, schema: StandardSchemaV1 | undefined): Checked | Promise<Checked> => {
  try {
    const question = readsNotes(schema) ? decodeAnnotated(encoded) : decodeValue(encoded)
    if (schema === undefined) return { _tag: "Valid", question }
    const result = schema["~standard"].validate(question)
    return Predicate.isPromise(result) ? result.then(toChecked).catch(uncheckable) : toChecked(result)
  } catch (thrown) {
    return uncheckable(thrown)
  }
}

const toChecked = (result: StandardSchemaV1.Result<unknown>): Checked =>
  result.issues === undefined
    ? { _tag: "Valid", question: result.value }
    : invalid(`the request is invalid: ${result.issues.slice(0, issuesMax).map(describeIssue).join("; ")}`)

const describeIssue = ({ message, path = [] }: StandardSchemaV1.Issue): string => {
  const where = path.map((segment) => String(typeof segment === "object" ? segment.key : segment)).join(".")
  return where === "" ? message : `${where}: ${message}`
}

const uncheckable = (thrown: unknown): NoAnswer =>
  invalid(`the owner cannot read or check the request: ${describeThrown(thrown)}`)

const invalid = (detail: string): NoAnswer => ({
  _tag: "NotRun",
  code: "invalidQuestion",
  detail: detail.slice(0, detailLengthMax)
})
