import { assert, it } from "@effect/vitest"

import { answerStop } from "../../../src/engines/core/answerStop.ts"
import { okToStop } from "../../../src/engines/core/okToStop.ts"
import { mergeReadings } from "../../../src/runtime/engines/core/mergeReadings.ts"
import { groupOf, membersOn, readingOf } from "../../support/engineReadings.ts"

const all = ["n1", "n2", "n3"]
const group = groupOf("db", { n1: "current", n2: "current", n3: "current" }, { leader: "n1" })
const refusal = "could not check the fuse; that needs a lamp; --accept-unchecked skips this check"

const unread = (blocks, members = membersOn("a", "b", "c")) => ({
  ...readingOf(members, group),
  unchecked: [{ what: "the fuse", needs: "a lamp", blocks }]
})

const refusedIn = (reading) => all.filter((name) => okToStop(reading, [name]).reasons.includes(refusal))

it("refuses only the stops that depend on an unread fact", () => {
  assert.deepStrictEqual(refusedIn(unread({ stop: ["n2"] })), ["n2"])
  assert.deepStrictEqual(refusedIn(unread({ failover: all })), ["n1"])
  assert.deepStrictEqual(refusedIn(unread({ handover: all })), [])
  assert.deepStrictEqual(refusedIn(unread(undefined)), [])
})

it("lets an unreachable member stop, whatever is unread", () => {
  const silence = { cause: "refused", detail: "refused" }
  const members = membersOn("a", "b", "c").with(1, { name: "n2", silence })
  assert.deepStrictEqual(refusedIn(unread({ stop: all }, members)), ["n1", "n3"])
})

it("says yes with --accept-unchecked, and still names the unread fact", () => {
  const engines = [{ name: "db", reading: unread({ stop: all }) }]
  const answer = answerStop(engines, { nodes: ["n2"], hosts: [], zones: [], acceptsUnchecked: true })
  assert.deepInclude(answer, { isOk: true, notes: ["not checked: the fuse; that needs a lamp"] })
})

it("keeps what the agent beside a member could not read", () => {
  const merged = mergeReadings(unread(undefined), new Map([["n2", unread({ stop: ["n2"] })]]))
  assert.deepStrictEqual(refusedIn(merged), ["n2"])
})
