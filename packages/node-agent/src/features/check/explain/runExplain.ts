import { listed, type RuleInfo } from "@coterie/election/rules"
import { Effect, Schema } from "effect"

import { usageError } from "../../../cli/exit.ts"
import { wrap } from "../../../cli/help/core/layout.ts"
import { printReport } from "../../../cli/print/output.ts"
import { engineKindsOf } from "../../../engines/Engines.ts"
import type { Feature } from "../../../Feature.ts"
import { knownRules } from "../../../runtime/status/knownRules.ts"
import { levelOf, matchRules, pageOf, similarCodes, summaryOf, wrapped } from "./core/rulePage.ts"

const Explained = Schema.Struct({
  schema: Schema.Literal("explain/v1"),
  rules: Schema.Array(
    Schema.Struct({
      code: Schema.String,
      level: Schema.String,
      /** It is a note until it has lasted this long. */
      lastsMillis: Schema.optional(Schema.Finite),
      meaning: Schema.String,
      seen: Schema.String,
      remedy: Schema.String
    })
  )
})

/** The rules of these features and of their engines. */
export const allRules = (features: ReadonlyArray<Feature>) =>
  knownRules(features, Object.values(engineKindsOf(features)))

/** A table in which a long summary continues in its own column. */
const listLines = (rules: ReadonlyArray<RuleInfo>, strong: (text: string) => string): ReadonlyArray<string> => {
  const width = Math.max(...rules.map(({ code }) => code.length))
  const cells = (code: string, level: string) => `${code.padEnd(width)}  ${level.padEnd("problem".length)}  `
  return [
    strong(`${cells("CODE", "LEVEL")}SUMMARY`),
    ...rules.flatMap((rule) => wrap(summaryOf(rule), cells(rule.code, rule.level), cells("", "")))
  ]
}

/** Prints the page of one rule, or lists several. Fails with exit code 2 if no code matches. */
export const runExplain = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>, wanted?: string) {
  const all = yield* allRules(features)
  const found = wanted === undefined ? all : matchRules(all, wanted)
  if (found.length === 0) {
    const prefixes = new Set(all.map(({ code }) => code.replace(/\..*/, "")))
    const meant = similarCodes(all, wanted ?? "")
    const advice =
      meant.length > 0
        ? `did you mean ${listed(meant, "or")}?`
        : `coterie explain lists all, which begin with ${listed([...prefixes], "or")}`
    const detail = `no finding has the code ${wanted}; ${advice}`
    return yield* usageError(detail)
  }
  const rules = found.map(({ code, lasts, level, page }) => ({ code, level, lastsMillis: lasts, ...page }))
  const [only] = found.length === 1 ? found : []
  return yield* printReport(Explained, { schema: "explain/v1", rules }, ({ strong }) =>
    only === undefined
      ? listLines(found, strong)
      : [
          `${strong(only.code)}: ${levelOf(only)}`,
          ...pageOf(only).flatMap(([title, text]) => ["", strong(title)].concat(wrapped(text)))
        ]
  )
})
