import { assert, describe, it } from "vitest"

import { unsettledGroup } from "../../../src/system/promises/replicas.ts"
import { groupFlags } from "../../../src/system/workloads/replicas/commands.ts"
import { founderOn, Platform } from "../../../src/system/workloads/replicas/Platform.ts"
import { World } from "../../../src/system/world/World.ts"

/** A group with the voters a, b and c, and a learner on d that has caught up. */
const scene = () => {
  const world = new World(1)
  const hosts = ["a", "b", "c", "d"].map((name) => world.addHost(name))
  const platform = new Platform(world, { joinsAs: "voter", hasFlags: true, badShare: 0, lateShare: 0 })
  const founders = hosts.map((host) => founderOn(host, world))
  const group = platform.create("shop", founders.slice(0, 3))
  const [a, b, c] = group.replicas
  const [learner] = group.makeFounders(founders.slice(3), 0)
  assert(a && b && c && learner)
  const { rightful } = group
  rightful.join(learner, false)
  group.tick(250)
  const { rules } = platform
  const remove = (member) => {
    rightful.change({ _tag: "Remove", member: member.name }, a)
    rules.watch(group)
  }
  rules.watch(group)
  const broken = () => world.violations.map(({ rule }) => rule)
  return { a, b, broken, c, group, hosts, learner, remove, rightful, rules }
}

describe("the checker of replicas", () => {
  it.for([
    [{}, []],
    [{ copyMillis: 100 }, ["earlyPromotion"]],
    [{ position: 10 ** 9 }, ["aheadVoter"]],
    [{ flaw: "damaged" }, ["damagedVoter"]],
    [{ flaw: "foreign" }, ["foreignVoter"]],
    [{ command: groupFlags.voter.slice(1) }, ["flagsLost"]]
  ])("judges a vote for a learner with %j", ([change, expected]) => {
    const { broken, learner, rightful, rules } = scene()
    rules.checkVote(Object.assign(learner, change), rightful)
    assert.deepStrictEqual(broken(), expected)
  })

  it("allows a deletion only after the removal, and once the group has had three sound voters", () => {
    const { broken, c, group, learner, remove, rightful, rules, a } = scene()
    rules.checkDeletion(c, group)
    remove(c)
    rules.checkDeletion(c, group)
    rightful.change({ _tag: "Promote", member: learner.name }, a)
    rules.watch(group)
    rules.checkDeletion(c, group)
    assert.deepStrictEqual(broken(), ["memberDeleted", "deletedWithoutProof"])
  })

  it("keeps the last copy of writes that a recovery gave up, until an operator discards it", () => {
    const { a, b, broken, c, group, learner, rules } = scene()
    for (const replica of [a, b, learner]) replica.position -= 1
    group.rightful = group.found([a], "hand")
    rules.checkDeletion(c, group)
    rules.discarded.add(c)
    rules.checkDeletion(c, group)
    assert.deepStrictEqual(broken(), ["lastCopyDeleted"])
  })

  it("takes a promotion that arrives after its learner's removal for no vote, since the engine refuses it", () => {
    const { broken, learner, remove, rightful, rules } = scene()
    const promote = { _tag: "Promote", member: rightful.memberOf(learner).id }
    learner.copyMillis = 1000
    rules.checkChange(promote, rightful)
    assert.deepStrictEqual(broken(), ["earlyPromotion"])
    remove(learner)
    rules.checkChange(promote, rightful)
    assert.deepStrictEqual(broken(), ["earlyPromotion"])
  })

  it("compares the data and the flags of every voter", () => {
    const { c, group, hosts, learner, remove } = scene()
    remove(Object.assign(learner, { exists: false }))
    const problem = () => unsettledGroup(group, 3, { living: hosts, open: hosts, foreign: new Set() })
    assert.isUndefined(problem())
    c.command = []
    assert.strictEqual(problem(), `the voter ${c.name} of shop does not have the group's flags`)
    c.flaw = "damaged"
    assert.strictEqual(problem(), `the voter ${c.name} of shop does not have the group's data`)
  })
})
