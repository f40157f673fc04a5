import { assert, it } from "@effect/vitest"

import {
  wrongHostFindings,
  certificateFindings
} from "../../../../src/engine/raft/core/certificateFindings.ts"

const day = 86_400_000
const valid = (daysLeft: number, days: number) => ({
  fromMillis: (daysLeft - days) * day,
  toMillis: daysLeft * day,
  to: "2027-01-02T03:04:05.000Z"
})
const about = { engine: "etcd", member: "n1" }

it.for([
  [31, 365, undefined],
  [29, 365, "note"],
  [6, 365, "problem"],
  [0.3, 1, undefined],
  [0.05, 1, "problem"]
] as const)("%s days left of %s: %s", ([left, days, level]) =>
  assert.strictEqual(certificateFindings([valid(left, days)], about, 0)[0]?.level, level)
)

it("a CA that expires first is named", () =>
  assert.strictEqual(
    certificateFindings([valid(300, 365), valid(3, 3650)], about, 0)[0]?.summary,
    "a CA behind the certificate of n1 is valid only until 2027-01-02 03:04 UTC"
  ))

it("judges the host of a peer's own certificate, and not of its CA", () => {
  const [fitting, other] = [false, true].map((isForOtherHost) => ({
    fromMillis: 0,
    toMillis: 1,
    to: "",
    isForOtherHost
  }))
  const count = (...chain: ReadonlyArray<typeof other>) =>
    wrongHostFindings(
      chain.filter((one) => one !== undefined),
      { engine: "etcd", member: "n1" }
    ).length
  assert.deepStrictEqual([count(other), count(fitting, other)], [1, 0])
})
