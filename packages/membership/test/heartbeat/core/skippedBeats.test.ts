import { assert, it } from "@effect/vitest"

import { acknowledge, hasNews, swimBeat } from "../../../src/heartbeat/core/skippedBeats.ts"

const maySkip = (name: string) => name !== "votes"
const acknowledged = acknowledge(undefined, { document: { version: 1 }, votes: 3 }, maySkip)
const often = { drawn: 0.5, repeats: 0.05 }

it("a beat that would only repeat what the peer has acknowledged is skipped", () => {
  assert.isFalse(hasNews({ document: { version: 1 } }, acknowledged))
  assert.isUndefined(swimBeat({ document: { version: 1 } }, acknowledged, often))
})

it("a changed payload is news, and so is any payload to a peer that has acknowledged nothing", () => {
  assert.isTrue(hasNews({ document: { version: 2 } }, acknowledged))
  assert.isTrue(hasNews({ document: { version: 1 } }, undefined))
})

it("a piggyback that allows no skipping is sent every time, without the repeats of others", () => {
  assert.deepStrictEqual(swimBeat({ document: { version: 1 }, votes: 3 }, acknowledged, often), { votes: 3 })
})

it("repeats are sent by chance, but an empty beat never is", () => {
  const seldom = { ...often, drawn: 0.01 }
  assert.deepStrictEqual(swimBeat({ document: { version: 1 } }, acknowledged, seldom), {
    document: { version: 1 }
  })
  assert.isUndefined(swimBeat({}, acknowledged, seldom))
})

it("a beat that left a payload out does not make the peer's copy of it unknown", () => {
  assert.isFalse(hasNews({ document: { version: 1 } }, acknowledge(acknowledged, { rows: [] }, maySkip)))
})
