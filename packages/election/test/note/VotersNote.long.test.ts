import { existsSync, rmSync } from "node:fs"
import { join } from "node:path"

import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema } from "effect"

import { LeaderDocument, VotersNote } from "../../src/index.ts"
import { TestCluster } from "../../src/testing/index.ts"
import { temporaryFolder } from "../support/temporaryFolder.ts"

class Limit extends Context.Service<Limit, LeaderDocument<number>>()(
  "@coterie/election/test/note/VotersNote.long.test/Limit"
) {}

const document = () => Layer.effect(Limit, LeaderDocument.make({ name: "limit", schema: Schema.Int, initial: 0 }))
const current = Limit.use((limit) => limit.current)
const set = (value) => Limit.use(({ update }) => update(() => value))

const test = (name, body: (voters) => Generator<Effect.Effect<unknown>>) =>
  it.effect(name, () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const fileOf = (node) => join(folder, `${node}.json`)
      const layer = (node) => Layer.provide(document(), VotersNote.layer({ file: fileOf(node) }))
      const cluster = yield* TestCluster.make({ layer, timeout: "10 minutes" })
      const untilHasFile = (node) => cluster.until(Effect.sync(() => existsSync(fileOf(node))))
      yield* body({ cluster, untilHasFile, wipe: (node) => rmSync(fileOf(node)) })
    }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
  )

describe("a voter that has lost its file of notes", () => {
  test("does not hide an update that only an absent voter still has", function* ({ cluster, untilHasFile, wipe }) {
    yield* cluster.run("a", Effect.andThen(current, set(1)))
    yield* untilHasFile("c")
    yield* cluster.crash("c")
    yield* cluster.run("a", set(2))
    yield* Effect.forEach(["a", "b"], cluster.crash)
    wipe("b")
    yield* Effect.forEach(["b", "c"], cluster.start)
    yield* cluster.leader
    assert.deepInclude(yield* cluster.run("c", Effect.timeoutOption(current, "30 seconds")), { _tag: "None" })
    yield* cluster.start("a")
    for (const node of ["a", "b", "c"]) assert.strictEqual(yield* cluster.run(node, current), 2)
  })

  test("gets a copy without a new update, and can then stand in for the leader", function* ({
    cluster,
    untilHasFile,
    wipe
  }) {
    yield* cluster.run("a", Effect.andThen(current, set(1)))
    const leader = yield* cluster.leader
    const others = ["a", "b", "c"].filter((node) => node !== leader)
    for (const node of others) {
      yield* untilHasFile(node)
      yield* cluster.crash(node)
      wipe(node)
      yield* cluster.start(node)
      yield* untilHasFile(node)
      yield* cluster.advance("20 seconds")
    }
    yield* Effect.forEach([leader, ...others], cluster.crash)
    yield* Effect.forEach(others, cluster.start)
    assert.strictEqual(yield* cluster.run(others[0], current), 1)
  })

  test("starts afresh once all voters have lost theirs", function* ({ cluster, untilHasFile, wipe }) {
    const nodes = ["a", "b", "c"]
    yield* cluster.run("a", Effect.andThen(current, set(1)))
    yield* Effect.forEach(nodes, untilHasFile)
    yield* Effect.forEach(nodes, cluster.stop)
    for (const node of nodes) wipe(node)
    yield* Effect.forEach(nodes, cluster.start)
    assert.strictEqual(yield* cluster.run("c", current), 0)
    assert.strictEqual(yield* cluster.run("c", set(3)), 3)
  })
})
