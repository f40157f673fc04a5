import * as fc from "fast-check"
import { assert, describe, it } from "vitest"

import { ownNode, readClusterNodes } from "../../../../../src/engines/valkey/driver/core/clusterNodes.ts"
import {
  type ClusterView,
  type PrimaryView,
  viewOf
} from "../../../../../src/engines/valkey/driver/core/clusterView.ts"
import type { SlotMove } from "../../../../../src/engines/valkey/driver/core/cutJobs.ts"
import { nextStep } from "../../../../../src/engines/valkey/driver/core/nextStep.ts"
import { readMigrations, readShards } from "../../../../../src/engines/valkey/driver/core/replies.ts"
import { readVersion } from "../../../../../src/engines/valkey/driver/core/settings.ts"
import { readUsage } from "../../../../../src/engines/valkey/driver/core/usage.ts"
import { valkey9 } from "../recorded.ts"

/** The three primaries at the moment of the recording. */
const primaries: ReadonlyArray<PrimaryView> = [valkey9.first, valkey9.second, valkey9.third].map(
  ({ info, nodes, shards: reply }, index) => {
    const address = `127.0.0.1:2100${index + 1}`
    const shards = readShards(reply, address, false)
    const own = shards.find((shard) => shard.nodes.some((node) => node.address === address))
    return {
      address,
      id: own?.nodes.find((node) => node.address === address)?.id ?? "",
      shard: own?.id ?? "",
      version: readVersion(info),
      shards,
      isOk: true,
      openSlots: ownNode(readClusterNodes(nodes)).openSlots,
      migrations: readMigrations(valkey9.migrations.ended),
      usage: readUsage(info)
    }
  }
)
const [a = "", b = "", c = ""] = primaries.map(({ shard }) => shard)
const view = viewOf(primaries, [])
const limits = {
  keysMax: () => 100,
  slotKeysMax: () => 200,
  keysOf: () => 40,
  bytesOf: () => 0,
  bytesMax: () => 1000,
  holdOf: () => undefined
}

/** The view with some slots at another owner. */
const withOwners = (owners: Readonly<Record<number, string | undefined>>): ClusterView => ({
  ...view,
  owners: view.owners.map((owner, slot) => (slot in owners ? owners[slot] : owner))
})
const withFirst = (change: Partial<PrimaryView>) =>
  viewOf(
    primaries.map((primary, index) => (index === 0 ? { ...primary, ...change } : primary)),
    []
  )

const ownSlots = (shard: string) => view.owners.flatMap((owner, slot) => (owner === shard ? [slot] : []))
const [first = 0, second = 0, third = 0, fourth = 0] = ownSlots(a)
const moves: ReadonlyArray<SlotMove> = [first, second, third, fourth].map((slot) => ({
  slot,
  from: a,
  to: b
}))

describe("nextStep", () => {
  it("starts with as many slots as a job may hold", () => {
    const { jobs, left, obstacle } = nextStep(view, moves, limits)
    assert.isUndefined(obstacle)
    assert.lengthOf(left, 4)
    assert.deepStrictEqual(
      jobs.map(({ keys, slots, source, target }) => [source.address, target.address, slots, keys]),
      [["127.0.0.1:21001", "127.0.0.1:21002", [first, second], 80]]
    )
  })

  it("goes on with what most primaries say has not moved", () => {
    const { jobs, left } = nextStep(withOwners({ [first]: b, [third]: b }), moves, limits)
    assert.deepStrictEqual(
      left.map(({ slot }) => slot),
      [second, fourth]
    )
    assert.deepStrictEqual(jobs[0]?.slots, [second, fourth])
  })

  it("lets no primary give and take at the same time, which would pause both", () => {
    const [other = 0] = ownSlots(b)
    const { jobs } = nextStep(
      view,
      [...moves, { slot: other, from: b, to: a }, { slot: other + 1, from: b, to: c }],
      limits
    )
    assert.deepStrictEqual(
      jobs.map(({ from, to }) => [from, to]),
      [[a, b]]
    )
  })

  it("has nothing to do once every slot is where it is wanted, whatever stands in the way", () => {
    const everywhere = withOwners(Object.fromEntries(moves.map(({ slot }) => [slot, b])))
    assert.deepStrictEqual(nextStep({ ...everywhere, unreachable: ["x is down"] }, moves, limits), {
      left: [],
      dropped: [],
      jobs: [],
      obstacle: undefined
    })
  })

  it("cuts a job at the bytes that it may bring", () => {
    const { jobs } = nextStep(view, moves, { ...limits, keysOf: () => 1, bytesOf: () => 300 })
    assert.deepInclude(jobs[0], { slots: [first, second, third], bytes: 900 })
  })

  it("sends nothing to a target that is held, and goes on with another", () => {
    const hold = { kind: "unfit", reason: "b is full" } as const
    const held = { ...limits, holdOf: ({ to }: SlotMove) => (to === b ? hold : undefined) }
    const other = { slot: fourth + 1, from: a, to: c }
    assert.deepStrictEqual(
      nextStep(view, [...moves, other], held).jobs.map(({ to }) => to),
      [c]
    )
    assert.deepInclude(nextStep(view, moves, held), { jobs: [], obstacle: hold })
  })

  it("withdraws what is no longer wanted, also while the cluster is not ready", () => {
    for (const seen of [view, withFirst({ isOk: false })]) {
      const { dropped, left } = nextStep(seen, moves, limits, ({ slot }) => slot === first)
      assert.deepStrictEqual(left, moves.slice(0, 1))
      assert.deepStrictEqual(
        dropped.map(({ kind }) => kind),
        ["withdrawn", "withdrawn", "withdrawn"]
      )
    }
  })

  it("leaves a slot alone that somebody else moved", () => {
    const { dropped, left } = nextStep(withOwners({ [first]: c }), moves, limits)
    assert.deepStrictEqual(
      dropped.map(({ reason }) => reason),
      [`the slot went to shard ${c} in the meantime`]
    )
    assert.lengthOf(left, 3)
  })

  it("leaves a slot where it is whose keys would hold clients up", () => {
    const { dropped } = nextStep(view, moves, { ...limits, keysOf: (slot) => (slot === second ? 201 : 1) })
    assert.deepStrictEqual(
      dropped.map(({ reason }) => reason),
      [`slot ${second} has more than 200 keys, so clients would wait too long: raise rebalancer.pauseMax`]
    )
  })

  it("drops moves to a shard that left the cluster", () => {
    const { dropped, jobs } = nextStep(view, [{ slot: first, from: a, to: "gone" }], limits)
    assert.deepStrictEqual([dropped[0]?.reason, jobs], ["the cluster has no shard gone any more", []])
  })

  it.each<[string, ClusterView]>([
    ["127.0.0.1:21001 says that the cluster is not ok", withFirst({ isOk: false })],
    [
      "127.0.0.1:21001 has slots open for a move key by key (4100)",
      withFirst({ openSlots: ownNode(readClusterNodes(valkey9.openSlot)).openSlots })
    ],
    ["127.0.0.1:21001 is at migration", withFirst({ migrations: readMigrations(valkey9.migrations.running) })],
    ["127.0.0.1:21001 is down", viewOf(primaries.slice(1), ["127.0.0.1:21001 is down"])],
    [`the primaries do not agree who owns 1 slot (${first})`, withOwners({ [first]: undefined })]
  ])("waits while %s", (reason, obstructed) => {
    const step = nextStep(obstructed, moves, limits)
    assert.include(step.obstacle?.reason, reason)
    assert.deepStrictEqual([step.jobs, step.left.length], [[], 4])
  })

  it("brings every slot home and moves none twice, whichever jobs fail", async () => {
    await fc.assert(
      fc.property(
        fc.uniqueArray(fc.record({ slot: fc.nat(200), to: fc.constantFrom(a, b, c), keys: fc.nat(200) }), {
          selector: ({ slot }) => slot,
          maxLength: 60
        }),
        fc.iterator(fc.boolean(), { minLength: Infinity }),
        (wanted, luck) => {
          const owners = [...view.owners]
          const keys = new Map(wanted.map((move) => [move.slot, move.keys]))
          const plan = wanted.map(({ slot, to }) => ({ slot, from: owners[slot] ?? "", to }))
          const moved: Array<number> = []
          const sizes = {
            ...limits,
            keysMax: () => 100,
            slotKeysMax: () => 200,
            keysOf: (slot: number) => keys.get(slot) ?? 0
          }
          let left: ReadonlyArray<SlotMove> = plan
          for (let round = 0; round < 1000; round++) {
            const step = nextStep({ ...view, owners }, left, sizes)
            left = step.left
            if (left.length === 0) break
            const taking = step.jobs.flatMap(({ from, to }) => [from, to])
            assert.strictEqual(new Set(taking).size, taking.length, "a primary takes part in two jobs")
            for (const job of step.jobs) {
              assert.isTrue(job.slots.length === 1 || job.keys <= 100, "a job holds more keys than allowed")
              if (luck.next().value !== true) continue
              for (const slot of job.slots) owners[slot] = job.to
              moved.push(...job.slots)
            }
          }
          assert.deepStrictEqual(
            plan.map(({ slot }) => owners[slot]),
            plan.map(({ to }) => to)
          )
          assert.strictEqual(new Set(moved).size, moved.length, "a slot moved twice")
        }
      )
    )
  })
})
