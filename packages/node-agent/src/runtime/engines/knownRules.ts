/** The rules that a program knows: the shared ones, and those of its engines. */
import type { RuleInfo } from "@coterie/election/rules"
import { Effect } from "effect"

import { unreadableRule } from "./core/rules/reading.ts"
import { checkCodes, firstRules, lastRules } from "./core/sharedRules.ts"
import type { EngineKind } from "./EngineKind.ts"

/** The rules of every engine, in the order of the manual. */
export const sharedRules: ReadonlyArray<RuleInfo> = [...firstRules, ...lastRules, unreadableRule]

/** The rules of the engine; none if it declares none. */
export const rulesOf = ({ diagnosis }: EngineKind): Effect.Effect<ReadonlyArray<RuleInfo>> =>
  diagnosis === undefined ? Effect.succeed([]) : Effect.map(diagnosis, ({ rules }) => rules)

/** The codes that no rule of these engines has, no shared rule, and no rule of `check`. An engine without rules may use any code. */
export const unknownCodes = Effect.fnUntraced(function* (
  kinds: ReadonlyArray<EngineKind>,
  codes: ReadonlyArray<string>
): Effect.fn.Return<ReadonlyArray<string>> {
  if (codes.length === 0 || kinds.some(({ diagnosis }) => diagnosis === undefined)) return []
  const rules = [sharedRules, ...(yield* Effect.forEach(kinds, rulesOf))].flat()
  const known = new Set([...rules.map(({ code }) => code), ...Object.values(checkCodes)])
  return codes.filter((code) => !known.has(code))
})
