import { describe, expect, it } from "vitest"

import { mayServeRead, replicaAgeMillis, stalenessMillisOf } from "../../../../src/index.ts"

describe("a read level", () => {
  it.each([
    ["strong", 0],
    ["eventual", Infinity],
    ["bounded_staleness:2", 2000],
    ["bounded_staleness:0.25", 250]
  ])("%s allows %d ms", (level, millis) => expect(stalenessMillisOf(level)).toBe(millis))

  it.each([
    "",
    "Strong",
    "bounded_staleness",
    "bounded_staleness:0",
    "bounded_staleness:-1",
    "bounded_staleness:2s",
    2,
    null
  ])("%j is refused with the three right forms", (level) =>
    expect(stalenessMillisOf(level)).toMatch(/"strong", "eventual", or "bounded_staleness:<seconds>"/)
  )
})

describe("the gate", () => {
  const replica = { closedMillis: 1000, position: 7 }

  it("serves a bounded read up to its bound, less what a slow clock may hide", () => {
    expect(mayServeRead(replica, { stalenessMillis: 2000, askedAtMillis: 2940 }, 0.025)).toBe(true)
    expect(mayServeRead(replica, { stalenessMillis: 2000, askedAtMillis: 2960 }, 0.025)).toBe(false)
  })

  it("never serves a strong read at once", () =>
    expect(mayServeRead(replica, { stalenessMillis: 0, askedAtMillis: 1000 }, 0)).toBe(false))

  it("serves an eventual read at any age, but not before the first catch-up or below its position", () => {
    const eventual = { stalenessMillis: Infinity, askedAtMillis: 1e9 }
    expect(mayServeRead(replica, { ...eventual, after: 7 }, 0)).toBe(true)
    expect(mayServeRead(replica, { ...eventual, after: 8 }, 0)).toBe(false)
    expect(mayServeRead({ ...replica, closedMillis: -Infinity }, eventual, 0)).toBe(false)
  })

  it("gives the age 0 to a replica that closed after the read arrived", () =>
    expect(replicaAgeMillis(replica, 900, 0.025)).toBe(0))
})
