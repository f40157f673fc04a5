import { assert, describe, it } from "@effect/vitest"

import { sampleOf } from "../../../../src/features/restart/core/checkData.ts"
import { nextStep } from "../../../../src/features/restart/core/nextStep.ts"
import { nodesOf } from "../../../../src/features/restart/core/nodesOf.ts"
import { requestOf } from "../../../../src/features/restart/core/requestOf.ts"
import { plainTerms } from "./simulatedEngine.ts"

const viewOf = (runId: string, ...groups) => {
  const reading = {
    members: [{ name: "n1", runId }, { name: "n2" }, { name: "n3" }],
    groups,
    findings: [],
    unchecked: []
  }
  return { reading, nodes: nodesOf(reading), draining: [], chooserOf: () => undefined }
}

/** The step after `n1` has restarted. The views are a second apart, and the first is from before the command. */
const outcomeOf = (views, terms = {}) => {
  const [first] = views
  const request = requestOf({ ...plainTerms, allowsDowntime: true, ...terms }, { done: [], left: ["n1"] }, first)
  const { turn } = nextStep(request, first)
  const result = {
    before: first.nodes,
    groups: first.reading.groups,
    forfeited: turn.forfeited,
    seenDown: []
  }
  const samples = views.map((view, index) => sampleOf(view, 1000 * index))
  const { _tag, reasons = [] } = nextStep({ ...request, turn, result, samples }, views.at(-1))
  return [_tag, ...reasons].join(": ")
}

const replicaOf = (member, more?) => ({ member, canLead: true, state: "current", ...more })

const stream = (value, more = {}, created = "monday") => ({
  kind: "stream",
  name: "ORDERS",
  rule: "quorum",
  leader: "n1",
  copies: [replicaOf("n1")],
  position: { name: "last sequence", value, created },
  ...more
})

const after = (before, ...now) => outcomeOf([viewOf("old", before), viewOf("new", ...now)])

const withAcceptLoss = (more) =>
  outcomeOf([viewOf("old", stream(70, more)), viewOf("new", stream(0, more))], { acceptsLoss: true })

describe("a group's position", () => {
  const replicated = { leader: "n2", copies: ["n1", "n2", "n3"].map((name) => replicaOf(name)) }

  it("may stay or rise, but not fall", () => {
    assert.strictEqual(after(stream(70), stream(70)), "EndTurn")
    assert.strictEqual(after(stream(70), stream(71)), "EndTurn")
    assert.match(after(stream(70), stream(69)), /^Lost: .*stream ORDERS fell from 70 to 69 .*directory that n1/)
    assert.match(after(stream(70, replicated), stream(69, replicated)), /^Lost/)
  })

  it("is waited for while it cannot be read", () =>
    assert.strictEqual(after(stream(70), stream(undefined)), "Wait: the last sequence of stream ORDERS cannot be read"))

  it("is not compared where --accept-loss has covered the group, and only there", () => {
    assert.strictEqual(withAcceptLoss({ isVolatile: true }), "EndTurn")
    assert.match(withAcceptLoss({}), /^Lost/)
  })

  it("does not count for a replicated stream that a user has deleted or created again", () => {
    assert.strictEqual(after(stream(70, replicated)), "EndTurn")
    assert.strictEqual(after(stream(70, replicated), stream(1, replicated, "tuesday")), "EndTurn")
  })

  it("is not taken from a replica while the leader's response is late", () => {
    const late = viewOf("new", stream(5, replicated))
    late.reading.members[1].silence = { cause: "timedOut", detail: "timed out" }
    assert.match(outcomeOf([viewOf("old", stream(70, replicated)), late]), /^Wait: .*cannot be read/)
  })

  it("shows no loss if one late response leaves a single replica out", () => {
    const listed = Array.from({ length: 31 }, () => viewOf("new", stream(70)))
    assert.match(outcomeOf([viewOf("old", stream(70)), ...listed, viewOf("new")]), /^Wait/)
  })

  it("shows the loss of a single replica that is gone, or that a client has created again", () => {
    assert.match(after(stream(70), stream(1, {}, "tuesday")), /^Lost/)
    assert.strictEqual(after(stream(70)), "Wait: n1 does not have stream ORDERS yet")
    const later = Array.from({ length: 31 }, () => viewOf("new"))
    assert.match(outcomeOf([viewOf("old", stream(70)), ...later]), /^Lost: stream ORDERS is gone/)
  })
})

const server = (runId, total, more = {}, leader = "n1") =>
  viewOf(runId, {
    kind: "group",
    name: "main",
    rule: "promotion",
    leader,
    copies: [replicaOf("n1", { keys: { total, withoutExpiry: total, removals: 0, ...more } })]
  })

describe("the keys of a primary that restarts without a handover", () => {
  it("must all be loaded if no client removes any, however many were written since", () => {
    assert.strictEqual(outcomeOf([server("old", 2000), server("new", 5, { loaded: 2000 })]), "EndTurn")
    assert.match(
      outcomeOf([server("old", 2000), server("new", 3000, { loaded: 1999 })]),
      /^Lost: keys are missing: n1 had 2000 keys without expiry, and came back with 1999; .*data directory/
    )
  })

  it("may have expired", () =>
    assert.strictEqual(
      outcomeOf([server("old", 2000, { withoutExpiry: 3 }), server("new", 3, { loaded: 3 })]),
      "EndTurn"
    ))

  it("cannot be made up for by keys that expire, in a snapshot or in an AOF", () => {
    const before = server("old", 5000, { withoutExpiry: 2000 })
    for (const more of [{}, { loaded: 4000 }])
      assert.match(
        outcomeOf([before, server("new", 4000, { withoutExpiry: 1000, ...more })]),
        /had 2000 keys without expiry, and came back with 1000/
      )
  })

  it("cannot be explained by workers that poll an empty queue", () => {
    const polled = [50_000, 53_000].map((removals) => server("old", 2000, { removals }))
    assert.match(outcomeOf([...polled, server("new", 1000, { removals: 3000 })]), /^Lost/)
    assert.strictEqual(outcomeOf([...polled, server("new", 1990, { removals: 3000 })]), "EndTurn")
  })

  it("may vary a little in a busy cache", () => {
    const cache = [10_000, 10_010].map((total) => server("old", total, { removals: 50_000 }))
    assert.strictEqual(outcomeOf([...cache, server("new", 9900, { loaded: 9900 })]), "EndTurn")
    assert.match(outcomeOf([...cache, server("new", 5000, { loaded: 5000 })]), /^Lost/)
  })

  it("may go on falling in a queue that is being emptied", () => {
    const queue = [10_000, 9000].map((total) => server("old", total, { removals: 10_001 - total }))
    assert.strictEqual(outcomeOf([...queue, server("new", 7000, { loaded: 7000 })]), "EndTurn")
    assert.match(outcomeOf([...queue, server("new", 0, { loaded: 0 })]), /^Lost/)
  })

  it("are counted as they are now after an AOF, with what clients have removed since", () => {
    assert.strictEqual(outcomeOf([server("old", 2000), server("new", 1000, { removals: 1000 })]), "EndTurn")
    assert.match(outcomeOf([server("old", 2000), server("new", 1000)]), /^Lost/)
  })
})
