import { applyRules, resolve } from "@coterie/election/rules"
import { assert, it } from "vitest"

import { primariesRules } from "../../../../src/features/primaries/core/rules.ts"

const step = (to, reason = "host y is full") => ({
  group: { name: "g" },
  to,
  reason,
  command: `promote ${to}`
})
const findingsWith = (facts, muted = []) =>
  resolve(applyRules(primariesRules, { wanted: [step("x")], mode: "act", ...facts }), { muted }).findings

it("says that a failover which only makes room fixes nothing yet", () => {
  const [only, ...more] = findingsWith({ mode: "advise", wanted: [step("x"), step("z")] })
  assert.isEmpty(more)
  assert.deepInclude(only, {
    code: "primaries.misplaced",
    summary: "x and then z should become primaries, because host y is full",
    command: "promote x && promote z"
  })
})

it("reports failovers with different reasons apart", () =>
  assert.lengthOf(findingsWith({ wanted: [step("x"), step("z", "z has a better priority")] }), 2))

const levels = (isPreference) =>
  findingsWith({ failure: "no permission", isPreference }).map(({ code, level }) => `${code} ${level}`)

it("a failed failover is a problem, unless placement is only a preference", () => {
  assert.deepStrictEqual(levels(false), ["primaries.failoverFailed problem"])
  assert.deepStrictEqual(levels(true), ["primaries.failoverFailed note"])
})

it("muting a failed failover leaves the note that the primary is misplaced", () =>
  assert.deepStrictEqual(
    findingsWith({ failure: "no permission" }, ["primaries.failoverFailed"]).map(({ code }) => code),
    ["primaries.misplaced"]
  ))
