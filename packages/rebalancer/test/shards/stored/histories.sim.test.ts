/** Stored entities under seeded updates, alarms, slow and lost writes, crashes, pauses, partitions and deploys. */
// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off
import { TestCluster } from "@coterie/election/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Random, Schedule } from "effect"

import { EntityFaults, EntityStore, shardOfKey } from "../../../src/index.ts"
import { brokenPromises, drawCall, keys, logsLayer, pick } from "../../support/storedLogs.ts"
import { withoutRealTime } from "../../support/withoutRealTime.ts"

const nodes = ["a", "b", "c"]

const nodeFaults = { crash: ["crash", "start"], pause: ["pause", "resume"], deploy: ["stop", "start"] }

const drawFault = (random) => {
  const kind = random.nextDoubleUnsafe()
  const delay = 1 + Math.floor(random.nextDoubleUnsafe() * (kind < 0.2 ? 20_000 : 40))
  if (kind < 0.12) return { delay, failure: "lost" }
  return kind > 0.97 ? { delay, failure: kind > 0.985 ? "refused" : "lost" } : { delay }
}

/** Runs one history, with a store that `weaken` may have changed, and returns the promises that it breaks. */
const runHistory = (weaken = (store) => store) =>
  Effect.gen(function* () {
    const memory = yield* EntityStore
    const owners = new Map()
    const store = weaken({
      ...memory,
      claim: (owner) => Effect.tap(memory.claim(owner), () => Effect.sync(() => owners.set(owner.shard, owner)))
    })
    const random = yield* Random.Random
    const world = { calls: [], edits: [], clock: 0, isOver: false, isEditing: false }
    yield* (yield* EntityFaults).everyWrite(() => (world.isOver || world.isEditing ? undefined : drawFault(random)))
    const layer = () => Layer.provide(logsLayer(), Layer.succeed(EntityStore, store))
    const cluster = yield* TestCluster.make({ layer, seed: yield* Random.nextInt })

    const call = Effect.suspend(() => drawCall(`u${++world.clock}`, () => ++world.clock))
    const record = Effect.forkScoped(Effect.map(call, (one) => world.calls.push(one)))
    const load = Effect.repeat(record, { schedule: Schedule.spaced(250), while: () => !world.isOver })
    const startLoad = (node) => cluster.run(node, Effect.forkScoped(load))
    yield* Effect.forEach(nodes, startLoad)

    /** Another program changes a row, as the manual allows. */
    const edit = Effect.gen(function* () {
      const key = yield* pick(keys)
      const row = yield* memory.read("logs", key)
      if (row === undefined) return
      const log = JSON.parse(row.state)
      const id = `edit ${++world.clock}`
      const state = JSON.stringify({ ...log, entries: [...log.entries, { id }] })
      const write = { owner: owners.get(shardOfKey(key, 6)), key, expected: row.version }
      world.isEditing = true
      const result = yield* memory.write({ ...write, row: { ...row, state, version: row.version + 1 } })
      world.isEditing = false
      if (result === "stored") world.edits.push({ key, id })
    })

    for (const fault of yield* Random.shuffle(["crash", "partition", "deploy", "pause", "pause"]))
      for (const node of fault === "deploy" ? nodes : [yield* pick(nodes)]) {
        yield* cluster.advance(yield* Random.nextBetween(4000, 10_000))
        yield* Effect.replicateEffect(edit, 6)
        const [begin, end] = nodeFaults[fault] ?? []
        yield* begin === undefined ? cluster.partition([node]) : cluster[begin](node)
        if (fault !== "deploy") yield* cluster.advance(yield* Random.nextBetween(500, 20_000))
        yield* end === undefined ? cluster.heal : cluster[end](node)
        if (end === "start") yield* startLoad(node)
      }
    world.isOver = true
    yield* cluster.advance("80 seconds")

    const logs = new Map()
    for (const key of keys) logs.set(key, JSON.parse((yield* memory.read("logs", key))?.state ?? '{"entries":[]}'))
    const stored = new Set([...logs.values()].flatMap(({ entries }) => entries.map(({ id }) => id)))
    assert.isAbove(world.calls.filter(({ id, seen }) => [id, seen].every(Boolean)).length, 50)
    assert.isAbove([...stored].filter((id) => id.startsWith("alarm")).length, 15)
    const isEditLost = world.edits.some(({ id }) => !stored.has(id))
    return [...brokenPromises(world.calls, logs), ...(isEditLost ? ["a returned update was lost"] : [])]
  }).pipe(Effect.scoped, Effect.provide([EntityStore.layerMemory, Logger.layer([])], { local: true }))

withoutRealTime()

const runs = process.env["COTERIE_TIER"] === "nightly" ? 10 : 1

it.effect.each(Array.from({ length: runs }, (_, index) => index + 1))(
  "no returned update is lost, each key's history is linearizable, and no late write is stored (run %i)",
  () => Effect.map(runHistory(), (broken) => assert.deepStrictEqual(broken, []))
)

const asFirst = (owner) => ({ ...owner, token: 1 })

const mistakes = [
  {
    without: "the fence",
    breaks: "a late write of a former owner was stored",
    weaken: (store) => ({
      ...store,
      claim: (owner) => store.claim(asFirst(owner)),
      write: (write) => store.write({ ...write, owner: asFirst(write.owner), epoch: undefined })
    })
  },
  {
    without: "the epoch",
    breaks: "a late write of an earlier entity was stored",
    weaken: (store) => ({ ...store, write: (write) => store.write({ ...write, epoch: undefined }) })
  },
  {
    without: "the version check",
    breaks: "a returned update was lost",
    weaken: (store) => ({
      ...store,
      write: (write) =>
        Effect.flatMap(store.read("logs", write.key), (row) => store.write({ ...write, expected: row?.version ?? 0 }))
    })
  }
]

it.effect.each(mistakes)("without $without, $breaks", ({ breaks, weaken }) =>
  Effect.repeat(runHistory(weaken), { until: (broken) => broken.includes(breaks), times: 5 }).pipe(
    Effect.map((broken) => assert.include(broken, breaks))
  )
)
