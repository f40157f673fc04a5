/**
 * The guards of the proof, on real sockets. A socket that was closed without the removal of its file stands for a
 * death.
 */
import * as fs from "node:fs"
import { createServer } from "node:net"
import { join } from "node:path"

import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"

import { proofName } from "../../src/deaths/core/proofName.ts"
import { witnessIn } from "../../src/deaths/machineWitness.ts"

const terms = { topic: "test", validMillis: 60_000 }

const setUp = Effect.fnUntraced(function* (parent = "/dev/shm") {
  const directory = yield* Effect.acquireRelease(
    Effect.sync(() => fs.mkdtempSync(join(parent, "coterie-test-"))),
    (path) => Effect.sync(() => fs.rmSync(path, { recursive: true }))
  )
  /** Gives a file the name that describes it. */
  const publish = (path, own = terms) => {
    const { dev, ino } = fs.lstatSync(path)
    const name = proofName(own, `x-${dev.toString(36)}-${ino.toString(36)}`)
    fs.renameSync(path, join(directory, name))
    return name
  }
  const dead = (own = terms) => {
    const path = join(directory, "s")
    const server = createServer().listen(path)
    const name = publish(path, own)
    server.close()
    return name
  }
  const age = (name, seconds) => fs.utimesSync(join(directory, name), 0, Date.now() / 1000 - seconds)
  return { age, dead, directory, publish, witness: witnessIn(directory) }
})

describe.runIf(process.platform === "linux")("a proof", () => {
  it.live("is a socket that refuses, until it is forgotten", () =>
    Effect.gen(function* () {
      const { dead, witness } = yield* setUp()
      const proof = dead()
      dead({ ...terms, topic: "other" })
      const death = yield* witness.watch(proof)
      assert.deepInclude(death, { proof, isBeforeStart: false, wasSettled: false })
      assert.deepInclude((yield* Stream.runCollect(Stream.take(witness.deaths("test"), 1)))[0], { proof })
      yield* witness.forget(death)
      assert.isUndefined(yield* witness.watch(proof))
    })
  )

  it.live("says how the run held its lease", () =>
    Effect.gen(function* () {
      const { dead, directory, witness } = yield* setUp()
      const own = yield* witness.offer(terms)
      const diesNow = () => {
        const proof = dead()
        fs.chmodSync(join(directory, proof), fs.lstatSync(join(directory, own.name)).mode & 0o7777)
        return witness.check(proof)
      }
      assert.deepInclude(yield* diesNow(), { wasSettled: false, isRepeated: false })
      own.hold(0, true)
      assert.deepInclude(yield* diesNow(), { wasSettled: false, isRepeated: true })
      own.hold(10_000, true)
      assert.deepInclude(yield* diesNow(), { wasSettled: true, isRepeated: false })
    })
  )

  it.live("is no living run, and no run whose scope has closed", () =>
    Effect.gen(function* () {
      const { directory, witness } = yield* setUp()
      const { name } = yield* Effect.scoped(
        Effect.tap(witness.offer(terms), (own) =>
          Effect.map(witness.check(own.name), (death) => assert.isUndefined(death))
        )
      )
      assert.isUndefined(yield* witness.check(name))
      assert.isEmpty(fs.readdirSync(directory))
    })
  )

  it.live("is no plain file, no socket with another inode, and no path", () =>
    Effect.gen(function* () {
      const { dead, directory, publish, witness } = yield* setUp()
      fs.writeFileSync(join(directory, "plain"), "")
      assert.isUndefined(yield* witness.check(publish(join(directory, "plain"))))
      const original = dead()
      const copy = dead()
      assert.isUndefined(yield* witness.check(`./${original}`))
      fs.renameSync(join(directory, copy), join(directory, original))
      assert.isUndefined(yield* witness.check(original))
    })
  )

  it.live("needs a directory that is closed to others", () =>
    Effect.gen(function* () {
      const { dead, directory, witness } = yield* setUp()
      const proof = dead()
      fs.chmodSync(directory, 0o770)
      assert.isUndefined(yield* witness.check(proof))
      assert.isUndefined(yield* witness.offer(terms))
    })
  )

  it.live.skipIf(fs.statfsSync("/var/tmp").type === fs.statfsSync("/dev/shm").type)("needs tmpfs", () =>
    Effect.gen(function* () {
      const { dead, witness } = yield* setUp("/var/tmp")
      assert.isUndefined(yield* witness.check(dead()))
      assert.isUndefined(yield* witness.offer(terms))
    })
  )

  it.live("counts only for its time after the last renewal, and not after the clock was set back", () =>
    Effect.gen(function* () {
      const { age, dead, witness } = yield* setUp()
      const old = dead()
      const future = dead()
      const unlimited = dead({ ...terms, validMillis: Infinity })
      age(old, 61)
      age(future, -60)
      age(unlimited, 1e7)
      assert.isUndefined(yield* witness.check(old))
      assert.isUndefined(yield* witness.check(future))
      assert.deepInclude(yield* witness.check(unlimited), { isBeforeStart: true, leftMillis: Infinity })
    })
  )

  it.live("that no longer counts is removed by the next run, which leaves the others alone", () =>
    Effect.gen(function* () {
      const { age, dead, directory, witness } = yield* setUp()
      const living = yield* witnessIn(directory).offer(terms)
      const old = dead()
      const recent = dead()
      age(living.name, 100)
      age(old, 200)
      const own = yield* witness.offer(terms)
      yield* Effect.repeat(Effect.sleep(5), { while: () => fs.existsSync(join(directory, old)) })
      assert.sameMembers(fs.readdirSync(directory), [living.name, recent, own.name])
    })
  )

  it.effect("is neither offered nor used on virtual time", () =>
    Effect.gen(function* () {
      const { dead, directory, witness } = yield* setUp()
      const proof = dead()
      assert.isUndefined(yield* witness.offer(terms))
      assert.isUndefined(yield* witness.check(proof))
      assert.deepStrictEqual(fs.readdirSync(directory), [proof])
    })
  )
})
