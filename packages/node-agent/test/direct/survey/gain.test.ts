import * as fc from "fast-check"
import { describe, expect, it } from "vitest"

import { boundsOf, findGain, writeTime } from "../../../src/direct/survey/core/gain.ts"

const exactly = (millis: number) => ({ least: millis, most: millis })
const votersOf = (ids: ReadonlyArray<string>) => ids.map((id) => ({ id, isDown: false }))
const seen = (fromHere: Record<string, number>) => ({
  fromHere: new Map(Object.entries(fromHere).map(([id, millis]) => [id, exactly(millis)])),
  between: new Map()
})

describe("the gain from another leader", () => {
  const voters = votersOf(["a", "b", "c"])

  it("is proven for a far leader from the distances to this machine alone", () => {
    expect(findGain("a", voters, seen({ a: 256, b: 1, c: 2 }))).toEqual({
      verdict: "betterLeader",
      leader: "b",
      savesMs: 251
    })
    expect(findGain("b", voters, seen({ a: 256, b: 1, c: 2 }))).toEqual({ verdict: "wellPlaced" })
  })

  it("is unknown from afar, until the engine has measured its links", () => {
    const fromAfar = seen({ a: 100, b: 100, c: 100 })
    expect(findGain("a", voters, fromAfar)).toEqual({ verdict: "unknown" })
    const between = new Map([
      [
        "a",
        new Map([
          ["b", 80],
          ["c", 80]
        ])
      ],
      ["b", new Map([["c", 2]])]
    ])
    expect(findGain("a", voters, { ...fromAfar, between })).toMatchObject({ savesMs: 78 })
  })

  it("is not claimed from probes that a busy machine has delayed, or with a voter that is down", () => {
    const busy = seen({ b: 1, c: 1 })
    busy.fromHere.set("a", boundsOf([60, 140, 90]) ?? exactly(60))
    expect(findGain("a", voters, busy)).toEqual({ verdict: "unknown" })
    const oneDown = [...votersOf(["a", "b"]), { id: "c", isDown: true }]
    expect(findGain("a", oneDown, seen({ a: 256, b: 1 })).verdict).not.toBe("betterLeader")
  })

  it("rests on bounds that hold wherever the nodes are", async () => {
    const place = fc.tuple(fc.integer({ min: -200, max: 200 }), fc.integer({ min: -200, max: 200 }))
    await fc.assert(
      fc.property(fc.array(place, { minLength: 3, maxLength: 7 }), (places) => {
        const fromHere = Object.fromEntries(places.map(([x, y], index) => [index, Math.abs(x) + Math.abs(y)]))
        const [[x0, y0], ...others] = places
        const real = others.map(([x, y]) => Math.abs(x - x0) + Math.abs(y - y0)).toSorted((a, b) => a - b)[
          Math.floor(places.length / 2) - 1
        ]
        const { least, most } = writeTime("0", votersOf(Object.keys(fromHere)), seen(fromHere))
        expect(least).toBeLessThanOrEqual(real)
        expect(most).toBeGreaterThanOrEqual(real)
      })
    )
  })
})
