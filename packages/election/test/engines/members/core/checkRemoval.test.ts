import { assert, it } from "@effect/vitest"

import {
  checkRemoval,
  type GroupMember,
  type MemberRemoval,
  type MembersReading,
  nextRemovalStep
} from "../../../../src/index.ts"

const member = (name: string, change: Partial<GroupMember> = {}): GroupMember => ({
  id: name,
  name,
  peerAddress: `${name}:1`,
  clientAddress: `${name}:2`,
  isVoter: true,
  answers: true,
  isCaughtUp: true,
  silentMillis: 0,
  ...change
})

const silent = { answers: false, isCaughtUp: false }
const named = (name: string, wasListed = false) => ({
  replacement: { ...member(name), peerAddress: "new:1", clientAddress: "new:2", wasListed }
})

const check = (
  members: ReadonlyArray<GroupMember>,
  removal: Partial<MemberRemoval>,
  joinsAs: MembersReading["joinsAs"] = "learner"
) => checkRemoval({ old: member("n1"), ...removal }, { group: "default", self: "n1", leader: "n1", members, joinsAs })

const problems = (...given: Parameters<typeof check>) => check(...given).blockers.map(({ problem }) => problem)

const three = ["n1", "n2", "n3"].map((name) => member(name))

it("lists the steps of a replacement, in which a dead member goes first", () => {
  const joining = ["add n4 as a learner", "wait until you have started n4", "wait until n4 has caught up", "promote n4"]
  assert.deepStrictEqual(check(three, named("n4")).steps, [...joining, "hand leadership to n4", "remove n1"])
  const withDead = three.with(0, member("n1", silent))
  assert.deepStrictEqual(check(withDead, { ...named("n4"), isDead: true }).steps, ["remove n1", ...joining])
})

const unloadedAt = (name: string) =>
  three.map((one) => (one.name === name ? member(name, { unloadedSets: ["APP/ORDERS"] }) : one))

it("a member stays while it has not loaded a stream; another member's does not matter", () => {
  assert.deepStrictEqual(problems(unloadedAt("n1"), named("n4")), [
    "n1 has not loaded APP/ORDERS, and may hold the only copy"
  ])
  assert.isEmpty(problems(unloadedAt("n2"), named("n4")))
})

it("a member stays while a fact about it is unchecked, unless exactly that is accepted", () => {
  const members = three.with(0, member("n1", { unchecked: [{ what: "its streams", needs: "HEALTHZ" }] }))
  const allowing = { ...named("n4"), acceptsLoss: true, allowsFewer: true, isDead: true }
  assert.deepStrictEqual(check(members, allowing).blockers, [
    {
      problem: "could not check its streams",
      remedy: "that needs HEALTHZ; --accept-unchecked skips this check"
    }
  ])
  const accepting = { ...named("n4"), acceptsUnchecked: true }
  assert.isEmpty(problems(members, accepting))
  assert.include(check(members, accepting).warnings, "not checked: its streams; that needs HEALTHZ")
  assert.isNotEmpty(problems(unloadedAt("n1"), accepting))
})

it("lists every blocker, not only the first", () => {
  assert.deepStrictEqual(problems(three.with(2, member("n3", silent)), {}), [
    "voter n3 does not answer",
    "without n1 there would be no quorum: 1 of 2 voters answer and are caught up",
    "only 2 voters would be left, and any failure would then stop the group"
  ])
})

it("a member that was there before is no replacement for the count of voters", () => {
  const { blockers, warnings } = check(three, named("n2", true), "voter")
  assert.match(JSON.stringify(blockers), /only 2 voters.*n2 is a member already/)
  assert.match(warnings.join(), /n2 is a member already: no member is added/)
})

it("the only voter can be replaced but not removed, whatever is allowed", () => {
  assert.deepStrictEqual(problems([member("n1")], { allowsFewer: true }), ["n1 is the only voter"])
  const { blockers, warnings } = check([member("n1")], named("n2"), "voter")
  assert.isEmpty(blockers)
  assert.include(warnings, "from the moment n2 joins, the group stops whenever n2 does")
})

it("the old name is free only once its member is dead", () => {
  const withDead = three.with(0, member("n1", silent))
  assert.deepStrictEqual(problems(three, named("n1")), ["n1 is still in use"])
  assert.deepStrictEqual(problems(withDead, { ...named("n1"), isDead: true }), [])
  assert.deepStrictEqual(problems(withDead, { ...named("n1"), isDead: true }, "voter"), [])
  assert.deepStrictEqual(problems(three, named("n1"), "voter"), ["n1 is still in use"])
})

it("a new member may not listen where another one does", () => {
  const { replacement } = named("n4")
  for (const taken of [{ peerAddress: "n2:1" }, { clientAddress: "n2:2" }])
    assert.match(problems(three, { replacement: { ...replacement, ...taken } }, "voter").join(), /is the address of n2/)
})

it("warns of an even number of voters", () => {
  const { warnings } = check([...three, member("n4"), member("n5")], {})
  assert.deepStrictEqual(warnings, ["4 voters will be left, of which only 1 may fail; 3 voters are just as safe"])
})

const deadN1 = member("n1", { ...silent, silentMillis: 9000 })
const orders = (goodHolders: ReadonlyArray<string>, holders = ["n1", "n2", "n3"]) => ({
  replicaSets: [{ name: "A/ORDERS", copiesWanted: 3, holders, goodHolders, candidates: [], isMoving: false }]
})

/** The next step in words, in an engine without learners. */
const next = (removal: Partial<MemberRemoval>, seen: Partial<MembersReading>) => {
  const base = {
    group: "meta",
    self: "n2",
    leader: "n2",
    joinsAs: "voter",
    offlineSets: [],
    unlisted: []
  } as const
  const step = nextRemovalStep({ old: member("n1"), ...removal }, { ...base, members: three, ...seen })
  if (step._tag === "Blocked") return step.blockers.map(({ problem }) => problem).join("\n")
  return step._tag === "Wait" ? step.waitsFor : step._tag
}

it("an empty node takes its own seat only when all others are caught up, and is never removed", () => {
  const removal = { ...named("n1"), isDead: true }
  const five = [deadN1, ...["n2", "n3", "n4"].map((name) => member(name)), member("n5", { isCaughtUp: false })]
  assert.strictEqual(next(removal, { members: five }), "n5 to catch up")
  assert.strictEqual(next(removal, { members: three.with(0, deadN1), ...orders(["n2", "n3"]) }), "Start")
  assert.strictEqual(next(removal, { members: three.with(0, member("n1", { isCaughtUp: false })) }), "n1 to catch up")
  assert.strictEqual(next(removal, orders(["n2", "n3"])), "all replicas of A/ORDERS to catch up")
  assert.strictEqual(next(removal, orders(["n1", "n2", "n3"])), "Done")
})

it("a removed member is not done while it holds anything", () => {
  const members = ["n2", "n3", "n4"].map((name) => member(name))
  const leftovers = [{ name: "n1", sets: ["A/ONLY"] }]
  assert.strictEqual(
    next({}, { members, leftovers, ...orders(["n2", "n3"]) }),
    "n1 is no longer a member, but still holds A/ORDERS, A/ONLY"
  )
  assert.strictEqual(next({}, { members, ...orders(["n2", "n3", "n4"], ["n2", "n3", "n4"]) }), "Done")
})

it("asks to accept a loss only where there may be one, and lists all of it", () => {
  const seen = { members: [deadN1, ...["n2", "n3", "n4"].map((name) => member(name))], replicaSets: [] }
  const offlineSets = Array.from({ length: 9 }, (_, index) => `A/S${index}`)
  assert.strictEqual(next({ isDead: true }, seen), "Change")
  assert.include(next({ isDead: true }, { ...seen, offlineSets }), offlineSets.join(", "))
  assert.include(next({ isDead: true }, { ...seen, unlisted: ["account B"] }), "of account B, which cannot be listed")
  assert.include(next({ isDead: true }, { ...seen, offlineSets: undefined }), "of any account")
})
