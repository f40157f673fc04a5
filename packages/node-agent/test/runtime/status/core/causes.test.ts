import { assert, it } from "vitest"

import { causesFirst, resolveWithCauses } from "../../../../src/runtime/status/core/causes.ts"

const finding = (code, member, more) => ({
  code,
  level: "problem",
  members: [member],
  summary: `${code} ${member}`,
  ...more
})
const cause = finding("down", "a", { explains: ["unreachable"] })
const others = [finding("noQuorum", "a", { level: "outage" }), finding("unreachable", "a"), finding("unreachable", "b")]

const split = (muted) => {
  const { findings } = resolveWithCauses([cause], others, muted)
  return causesFirst(
    findings.map(({ summary }) => summary),
    findings
  )
}

it("a cause comes first, and stands in only for what it explains", () =>
  assert.deepStrictEqual(split([]), {
    shown: ["down a", "noQuorum a", "unreachable b"],
    consequences: ["unreachable a"]
  }))

it("a muted cause hides nothing", () =>
  assert.deepStrictEqual(split(["down"]).shown, ["noQuorum a", "unreachable a", "unreachable b"]))
