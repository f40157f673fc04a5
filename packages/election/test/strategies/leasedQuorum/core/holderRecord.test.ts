import { assert, it } from "vitest"

import { areHoldersStored, earlierHolders } from "../../../../src/strategies/leasedQuorum/core/holderRecord.ts"
import { LeasedWorld } from "./leasedWorld.ts"

/** Three voters, of which a leads. The messages from and to the nodes in `old` lack what 2.0 does not know. */
const start = () => {
  const world = new LeasedWorld(["a", "b", "c"], () => {})
  const old = new Set()
  const tell = world.tell.bind(world)
  world.tell = (id, event) => {
    const isOld = event._tag === "Received" && (old.has(id) || old.has(event.from))
    tell(id, isOld ? { ...event, message: { ...event.message, holders: undefined } } : event)
  }
  for (const id of world.members) world.start(id)
  world.run(3000)
  const ask = (question, id) => question(world.nodes.get(id), world.nodes.get(id).role.epoch)
  return {
    world,
    old,
    write: (id, holders) => {
      world.tell(id, { _tag: "Grants", lastingMillis: 7500, holders })
      world.deliver()
      return ask(areHoldersStored, id)
    },
    handOver: (from, to) => {
      world.tell(from, { _tag: "StepDown", to })
      world.tell(from, { _tag: "WorkStopped", epoch: world.nodes.get(from).role.epoch })
      world.run(1500)
      assert.strictEqual(world.nodes.get(to).role._tag, "Holder")
      return ask(earlierHolders, to)
    },
    found: (id) => ask(earlierHolders, id)
  }
}

it("a new leader finds the newest text, although it has missed that write", () => {
  const { found, world, write } = start()
  assert.isTrue(write("a", "one"))
  world.cut("a", "b")
  assert.isTrue(write("a", "two"))
  world.crash("a")
  world.start("c")
  world.run(10_000)
  assert.strictEqual(found("b"), "two")
})

it("a text counts as stored only once a quorum has it", () => {
  const { world, write } = start()
  for (const id of "bc") world.cut("a", id)
  assert.isFalse(write("a", "one"))
})

it("a leader that writes nothing leaves the text, and one that knows no holders replaces it", () => {
  const { handOver, write } = start()
  write("a", "one")
  handOver("a", "b")
  assert.strictEqual(handOver("b", "c"), "one")
  write("c", undefined)
  assert.isUndefined(handOver("c", "a"))
})

it("a leader of 2.0 makes the text unknown", () => {
  const { handOver, old, write } = start()
  write("a", "one")
  old.add("b")
  handOver("a", "b")
  old.clear()
  assert.isUndefined(handOver("b", "c"))
})

it("voters of 2.0 hold up no write, and vouch for none", () => {
  const { handOver, old, world, write } = start()
  old.add("b").add("c")
  world.run(2000)
  assert.isTrue(write("a", "one"))
  world.cut("a", "c")
  old.delete("c")
  assert.isUndefined(handOver("a", "b"))
})

it("another list of voters makes the text unknown", () => {
  const { handOver, world, write } = start()
  write("a", "one")
  for (const id of "abc") world.tell(id, { _tag: "Relisted", members: world.members, listVersion: 1 })
  world.run(3000)
  assert.isUndefined(handOver("a", "b"))
})
