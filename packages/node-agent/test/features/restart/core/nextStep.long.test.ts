import { assert, it } from "@effect/vitest"

import { nextStep } from "../../../../src/features/restart/core/nextStep.ts"
import { nodesOf } from "../../../../src/features/restart/core/nodesOf.ts"
import { progressOfCommand } from "../../../../src/features/restart/core/progress.ts"
import { requestOf } from "../../../../src/features/restart/core/requestOf.ts"
import { type Cluster, type Group, plainTerms, simulate } from "./simulatedEngine.ts"

const three = { n1: "a", n2: "b", n3: "c" }
const raft: Group = { name: "raft", rule: "quorum", leader: "n1", copies: ["n1", "n2", "n3"] }
const all = Object.keys(three)

/** Each host has a primary and the replica of another, and nothing is saved. */
const shards: Cluster = {
  hosts: { p1: "a", p2: "b", p3: "c", r1: "b", r2: "c", r3: "a" },
  groups: [1, 2, 3].map((n) => ({
    name: `s${n}`,
    rule: "promotion",
    leader: `p${n}`,
    copies: [`p${n}`, `r${n}`],
    isVolatile: true
  }))
}

it("hands over the primary of a host whose replica was named, and lists only that replica", () => {
  const { done, groups, handOverCount, harms } = simulate(shards, ["r3"], { by: "host" })
  assert.deepStrictEqual(
    { done, groups, handOverCount, harms },
    { done: ["r3"], groups: shards.groups, handOverCount: 2, harms: [] }
  )
})

it("restarts replicas before primaries", () =>
  assert.deepStrictEqual(simulate(shards, Object.keys(shards.hosts)).done, ["r1", "r2", "r3", "p1", "p2", "p3"]))

const single = (name, leader, isVolatile): Group => ({
  name,
  rule: "quorum",
  leader,
  copies: [leader],
  isVolatile
})

it("names every blocker before the first step, and takes each flag only for its own kind", () => {
  const cluster = { hosts: three, groups: [raft, single("disk", "n3", false), single("memory", "n1", true)] }
  const refused = simulate(cluster, all)
  assert.deepStrictEqual(refused.turns, [])
  assert.match(refused.reasons, /n3: group disk would be unavailable.*--allow-downtime/)
  assert.match(refused.reasons, /n1: group memory would be lost.*--accept-loss/)
  assert.strictEqual(simulate(cluster, all, { allowsDowntime: true }).end, "Refuse")
  assert.strictEqual(simulate(cluster, all, { acceptsLoss: true }).end, "Refuse")
  assert.deepStrictEqual(simulate(cluster, all, { allowsDowntime: true, acceptsLoss: true }).harms, [
    "away disk",
    "lost memory"
  ])
})

it("promotes no replica that cannot stand in, and restarts that replica itself", () => {
  const findings = [{ code: "x.user", level: "problem", members: ["r1"], summary: "no user", impairs: "copy" } as const]
  assert.include(simulate({ ...shards, findings }, ["p1"]).reasons, "r1 cannot stand in: no user")
  assert.strictEqual(simulate({ ...shards, findings }, ["r1"]).end, "Done")
})

it("hands over no primary that could not follow its successor", () => {
  const findings = [
    { code: "x.login", level: "problem", members: ["p1"], summary: "no login", blocksRejoin: true } as const
  ]
  assert.include(simulate({ ...shards, findings }, ["p1"]), { end: "Refuse", handOverCount: 0 })
})

it("refuses a host on which the engine could choose the successor, and returns no leader that the engine chose", () => {
  const cluster = {
    hosts: { ...three, n4: "a", n5: "d" },
    groups: [{ ...raft, copies: [...all, "n4", "n5"] }],
    choosesSuccessor: true
  }
  assert.include(simulate(cluster, ["n1"], { by: "host" }).reasons, "the engine may hand group raft to n4")
  assert.include(simulate(cluster, ["n1"]), { end: "Done", handOverCount: 1 })
})

const viewOf = (runIds: Record<string, string>, obstacle?: string) => {
  const members = Object.entries(runIds).map(([name, runId]) => ({ name, runId }))
  const reading = { members, groups: [], findings: [], unchecked: [] }
  return { reading, nodes: nodesOf(reading), draining: [], obstacle, chooserOf: () => undefined }
}

it("continues only the same command, and runs it again where it has not succeeded", () => {
  const view = viewOf({ n1: "new", n2: "new", n3: "old" })
  const stepAfter = (stored, command) => {
    const request = requestOf(plainTerms, progressOfCommand(stored, command), view)
    const step = nextStep(request, view)
    return [request.done, step._tag, step.turn?.nodes]
  }
  const failed = { done: ["n1"], left: ["n3", "n2"], started: { node: "n2", runId: "old" }, command: "a" }
  const succeeded = { ...failed, started: { ...failed.started, succeeded: { n2: "old" } } }
  assert.deepStrictEqual(stepAfter(failed, "a"), [["n1"], "Begin", ["n2"]])
  assert.deepStrictEqual(stepAfter(succeeded, "a"), [["n1"], "EndTurn", undefined])
  assert.deepStrictEqual(stepAfter(succeeded, "b"), [[], "Begin", ["n2"]])
  // An earlier release stored no command.
  assert.deepStrictEqual(stepAfter({ ...failed, command: undefined }, "a"), [[], "Begin", ["n2"]])
})

it("waits while slots move, and stops when the command restarts the wrong node", () => {
  const before = viewOf({ n1: "old", n2: "old" }, "slots are moving")
  const request = requestOf(plainTerms, { done: [], left: ["n1"] }, before)
  assert.deepStrictEqual(nextStep(request, before), { _tag: "Wait", reasons: ["slots are moving"] })
  const running = {
    ...request,
    turn: { nodes: ["n1"], members: ["n1"] },
    result: { before: before.nodes, seenDown: [] }
  }
  assert.strictEqual(nextStep(running, viewOf({ n1: "old", n2: "new" }))._tag, "Abort")
})

const randomCluster = (below): Cluster => {
  const hostCount = 2 + below(5)
  const isSharded = below(2) === 0
  const names = Array.from({ length: isSharded ? 9 : 3 + below(4) }, (_, index) => `n${index}`)
  const hosts = Object.fromEntries(names.map((name) => [name, `h${below(hostCount)}`]))
  const groups = Array.from({ length: 3 }, (_, index): Group => {
    const first = isSharded ? 3 * index : below(names.length)
    const copies = [...names, ...names].slice(first, first + [1, 2, 3, 3, 3, 3][below(6)])
    return {
      name: `g${index}`,
      rule: isSharded ? "promotion" : "quorum",
      leader: copies[0],
      copies,
      isVolatile: below(3) === 0
    }
  })
  return { hosts, groups }
}

it("on any layout, either refuses before it acts, or restarts each node once, harms only what was accepted, and returns the leaders", () => {
  const ends = { Done: 0, Refuse: 0 }
  for (let seed = 1; seed <= 500; seed++) {
    let state = seed * 7919
    const below = (count: number) => (state = (state * 48_271) % 2_147_483_647) % count
    const cluster = randomCluster(below)
    const names = Object.keys(cluster.hosts).filter((name) => name === "n0" || below(4) > 0)
    const terms = {
      by: below(2) === 0 ? "host" : "node",
      allowsDowntime: below(2) === 0,
      acceptsLoss: below(2) === 0
    } as const
    const { done, end, groups, handOverCount, harms, isWell, turns } = simulate(cluster, names, terms, below)
    const said = `seed ${seed}`
    ends[end]++
    assert.deepStrictEqual(groups, cluster.groups, said)
    if (end === "Refuse") {
      assert.deepStrictEqual([turns, handOverCount], [[], 0], said)
      continue
    }
    assert.deepStrictEqual([end, isWell, done.toSorted(), turns.flat().toSorted()], ["Done", true, names, names], said)
    const isAccepted = (harm: string) =>
      (terms.allowsDowntime && harm.startsWith("away")) || (terms.acceptsLoss && harm.startsWith("lost g"))
    assert.deepStrictEqual(
      harms.filter((harm) => !isAccepted(harm)),
      [],
      said
    )
  }
  assert.isAbove(Math.min(ends.Done, ends.Refuse), 100)
})

const replica = (member, more = {}) => ({ member, canLead: true, state: "current", ...more })
const led = (name, ...copies) => ({
  kind: "group",
  name,
  rule: "promotion",
  leader: copies[0].member,
  copies
})

const viewWith = (groups, runIds: Record<string, string> = {}) => {
  const members = groups
    .flatMap(({ copies }) => copies)
    .map(({ member: name, state }) =>
      state === "down"
        ? { name, silence: { cause: "refused", detail: "refused" } }
        : { name, runId: runIds[name] ?? "old" }
    )
  const reading = { members, groups, findings: [], unchecked: [] }
  return { reading, nodes: nodesOf(reading), draining: [], chooserOf: () => "engine" as const }
}

const firstStep = (view, left, terms = {}) =>
  nextStep(requestOf({ ...plainTerms, ...terms }, { done: [], left }, view), view)

it("waits for the Sentinels' quorum, and does not take their primary for a single replica meanwhile", () => {
  const view = viewWith([
    led("main", replica("p", { isVolatile: true, rank: 100 }), replica("r", { canLead: false, rank: 100 })),
    {
      kind: "vote",
      name: "on main",
      rule: "vote",
      isForFailOver: true,
      copies: [replica("s1"), replica("s2", { state: "down" }), replica("s3", { state: "down" })]
    }
  ])
  assert.strictEqual(firstStep(view, ["p"], { acceptsLoss: true, allowsDowntime: true })._tag, "Wait")
  assert.deepStrictEqual(firstStep(view, ["p", "r", "s1", "s2", "s3"]).turn?.nodes, ["s2"])
})

it("takes --accept-loss for a single replica that is not known to be saved", () => {
  const view = viewWith([led("main", replica("p", { mayBeVolatile: true }))])
  assert.match(firstStep(view, ["p"], { allowsDowntime: true }).reasons?.[0], /may be lost.*--accept-loss/)
  assert.strictEqual(firstStep(view, ["p"], { acceptsLoss: true })._tag, "Begin")
})

it("does not count a replica that comes back as a primary of its own", () => {
  const before = viewWith([led("p", replica("p"), replica("r"))])
  const request = {
    ...requestOf(plainTerms, { done: [], left: ["r"] }, before),
    turn: { nodes: ["r"], members: ["r"] },
    result: { before: before.nodes, groups: before.reading.groups, seenDown: [] }
  }
  const stepWith = (...groups) => nextStep(request, viewWith(groups, { r: "new" }))
  assert.match(stepWith(led("p", replica("p")), led("r", replica("r"))).reasons?.[0], /r no longer replicates p/)
  assert.strictEqual(stepWith(led("p", replica("p"), replica("r")))._tag, "EndTurn")
  assert.strictEqual(stepWith(led("p", replica("r"), replica("p")))._tag, "EndTurn")
})

const unread = (blocks) => [{ what: "the fuse", needs: "a lamp", blocks }]

it("refuses a handover that depends on an unread fact before the first step, unless that is accepted", () => {
  const cluster = { hosts: three, groups: [raft], unchecked: unread({ handover: all }) }
  const refused = simulate(cluster, all, { allowsDowntime: true, acceptsLoss: true })
  assert.deepInclude(refused, { end: "Refuse", turns: [], handOverCount: 0 })
  assert.match(refused.reasons, /n1: could not check the fuse; that needs a lamp; --accept-unchecked/)
  assert.include(simulate(cluster, all, { acceptsUnchecked: true }), { end: "Done" })
})

it("needs no failover for a leader that hands over", () =>
  assert.include(simulate({ hosts: three, groups: [raft], unchecked: unread({ failover: all }) }, all), {
    end: "Done"
  }))

it("does not take --allow-downtime for an unread fact", () => {
  const cluster = {
    hosts: three,
    groups: [single("disk", "n1", false)],
    unchecked: unread({ failover: all })
  }
  assert.include(simulate(cluster, ["n1"], { allowsDowntime: true }).reasons, "could not check the fuse")
})

it("waits for a fact that becomes unreadable halfway", () => {
  const view = viewOf({ n1: "new", n2: "old" })
  const blind = { ...view, reading: { ...view.reading, unchecked: unread({ stop: ["n2"] }) } }
  assert.include(nextStep(requestOf(plainTerms, { done: ["n1"], left: ["n2"] }, view), blind), {
    _tag: "Wait"
  })
})

it("returns no leadership to a faulty replica, instead of refusing at the very end", () => {
  const findings = [{ code: "x.disk", level: "problem", members: ["p1"], summary: "full", impairs: "copy" } as const]
  assert.include(simulate({ ...shards, findings }, ["p1"]), { end: "Done", handOverCount: 1 })
})

it.each([
  [{ isOutOfReach: true, silence: { cause: "timedOut", detail: "" } }, /needs a route/],
  [{ silence: { cause: "login", detail: "" } }, /needs credentials/],
  [{ silence: { cause: "refused", detail: "" } }, /^Begin$/]
])("begins only if it could see the node return: %j", (state, expected) => {
  const reading = {
    members: [{ name: "n1", ...state }, { name: "n2" }],
    groups: [],
    findings: [],
    unchecked: []
  }
  const view = { ...viewOf({}), reading, nodes: nodesOf(reading) }
  const step = nextStep(requestOf(plainTerms, { done: [], left: ["n1"] }, view), view)
  assert.match([step._tag, ...(step.reasons ?? [])].join(), expected)
})

const stepWithUnfit = (isTemporary) =>
  firstStep(viewWith([led("main", replica("p"), replica("r", { unfit: { reason: "is not ready", isTemporary } }))]), [
    "p"
  ])

it("waits for a successor whose unfitness ends by itself, and refuses any other", () => {
  assert.deepStrictEqual(stepWithUnfit(true), { _tag: "Wait", reasons: ["not ok to stop p: r is not ready"] })
  assert.strictEqual(stepWithUnfit(false)._tag, "Refuse")
})

it("calls a refused connection no fault until the node is overdue, and then says what check knows", () => {
  const [before, down] = ["current", "down"].map((state) =>
    viewWith([led("main", replica("p"), replica("r", { state }))])
  )
  const stepAfter = (atMillis) =>
    nextStep(
      {
        ...requestOf(plainTerms, { done: [], left: ["r"] }, before),
        turn: { nodes: ["r"], members: ["r"] },
        result: { before: before.nodes, seenDown: [], endedAtMillis: 0 },
        samples: [{ atMillis }]
      },
      down
    )
  assert.deepStrictEqual(stepAfter(2000), {
    _tag: "Wait",
    reasons: ["r is not accepting connections yet"],
    causes: []
  })
  assert.match(stepAfter(20_000).causes[0].remedy, /^start r \(if it exits, read its log\)/)
})

it("ends without moving a group back to a leader that its successor has made unfit", () => {
  const view = viewWith([led("main", replica("r"), replica("p", { unfit: { reason: "has a smaller maxmemory" } }))])
  const request = requestOf(plainTerms, { done: ["p"], left: [], homes: { "group main": "p" } }, view)
  assert.strictEqual(nextStep(request, { ...view, chooserOf: () => "we" })._tag, "Done")
})
