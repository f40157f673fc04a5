/** The rules that a program knows: those of the runtime, of its features and of their engines. */
import type { RuleInfo } from "@coterie/election/rules"
import { Effect } from "effect"

import { unreadableRule } from "../../engines/core/rules/reading.ts"
import { firstRules, lastRules } from "../../engines/core/sharedRules.ts"
import type { EngineKind } from "../../engines/EngineKind.ts"
import { runtimeRules } from "./core/rules.ts"

/** A feature, as far as its findings are concerned. */
interface WithRules {
  readonly rules?: () => Promise<ReadonlyArray<RuleInfo>>
}

/** The rules of every engine, in the order of the manual. */
export const sharedRules: ReadonlyArray<RuleInfo> = [...firstRules, ...lastRules, unreadableRule]

/** Each code once, since engines may share rules. */
export const knownRules = Effect.fnUntraced(function* (
  features: ReadonlyArray<WithRules>,
  kinds: ReadonlyArray<EngineKind>
): Effect.fn.Return<ReadonlyArray<RuleInfo>> {
  const ofFeatures = yield* Effect.promise(() => Promise.all(features.flatMap(({ rules }) => rules?.() ?? [])))
  const ofEngines = yield* Effect.all(kinds.flatMap(({ diagnosis }) => diagnosis ?? []))
  const all = [sharedRules, runtimeRules, ...ofFeatures, ...ofEngines.map(({ rules }) => rules)].flat()
  return all.filter((rule, index) => all.findIndex(({ code }) => code === rule.code) === index)
})

/** The codes that no rule has. An engine without rules may use any code. */
export const unknownCodes = Effect.fnUntraced(function* (
  features: ReadonlyArray<WithRules>,
  kinds: ReadonlyArray<EngineKind>,
  codes: ReadonlyArray<string>
): Effect.fn.Return<ReadonlyArray<string>> {
  if (codes.length === 0 || kinds.some(({ diagnosis }) => diagnosis === undefined)) return []
  const known = new Set((yield* knownRules(features, kinds)).map(({ code }) => code))
  return codes.filter((code) => !known.has(code.replace(/:.*/, "")))
})
