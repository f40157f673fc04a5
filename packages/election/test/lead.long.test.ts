import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { setTimeout } from "node:timers/promises"

import { LeadershipLost } from "@coterie/election"
import { freePorts, pollUntil } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { joinElection, lead, type Leading, type LeadOptions } from "../src/lead.ts"
import { temporaryFolder } from "./support/temporaryFolder.ts"

/** Longer than a busy machine stalls. */
const lease = "10 seconds"

/** Runs a test with the options of an election in a file of its own. */
const inFile = (test: (options: LeadOptions, path: string) => Promise<void>) =>
  Effect.gen(function* () {
    const path = join(yield* temporaryFolder, "app.db")
    const signal = yield* Effect.abortSignal
    yield* Effect.promise(() => test({ store: `sqlite:${path}`, lease, signal }, path))
  }).pipe(Effect.scoped)

const until = (condition: () => boolean) =>
  pollUntil(() => (condition() ? undefined : "not yet"), { timeoutMillis: 60_000 })

const untilAborted = ({ signal }: Leading) => setTimeout(60_000, undefined, { signal })

const three = { a: "http://10.0.0.1:7070", b: "http://10.0.0.2:7070", c: "http://10.0.0.3:7070" }

describe("lead", () => {
  it.live("returns what the work returns, and hands over to the next process", () =>
    inFile(async (options) => {
      const order: Array<string> = []
      const tokens = await Promise.all(
        ["a", "b", "c"].map((self) =>
          lead({ ...options, self }, async ({ check, signal, token }) => {
            order.push("begin")
            check()
            await setTimeout(50, undefined, { signal })
            order.push("end")
            return token
          })
        )
      )
      assert.deepStrictEqual(order, ["begin", "end", "begin", "end", "begin", "end"])
      assert.strictEqual(new Set(tokens).size, 3)
    })
  )

  it.live("rejects with the very error of the work, after another process may lead", () =>
    inFile(async (options) => {
      const error = new TypeError("no such customer")
      const work = lead(options, () => {
        throw error
      })
      assert.strictEqual(await work.catch((cause: unknown) => cause), error)
      assert.strictEqual(await lead({ ...options, lease: "1 day", self: "b" }, () => "leads"), "leads")
    })
  )

  it.live("aborts the signal when leadership is lost, and begins anew with a higher token", () =>
    inFile(async (options, path) => {
      const tokens: Array<number> = []
      const checks: Array<unknown> = []
      const result = await lead({ ...options, lease: "2 seconds" }, async (leading) => {
        tokens.push(leading.token)
        if (tokens.length > 1) return "won again"
        const database = new DatabaseSync(path, { timeout: 5000 })
        database.exec("UPDATE coterie_lease SET holder = 'other', epoch = epoch + 1, seq = 1")
        database.close()
        await untilAborted(leading).catch(() => {})
        try {
          leading.check()
        } catch (cause) {
          checks.push(cause)
          throw cause
        }
      })
      assert.strictEqual(result, "won again")
      assert.lengthOf(tokens, 2)
      assert.isAbove(tokens[1], tokens[0] + 1)
      assert.instanceOf(checks[0], LeadershipLost)
    })
  )

  it.live.each([
    ["an error of its own", () => assert.fail("the successor has ended this session")],
    ["the error of check", ({ check }) => check()]
  ])("begins anew if the work wakes from a pause that outlasted the lease, and throws %s", ([, wake]) =>
    inFile(async (options) => {
      const signals = []
      const result = await lead({ ...options, lease: "1 second" }, (leading) => {
        if (signals.push(leading.signal) > 1) return signals[0].aborted
        // No timer can run meanwhile, as in a frozen process.
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100)
        return wake(leading)
      })
      assert.isTrue(result, "the first signal was aborted")
    })
  )

  it.live("stops when told: the work ends first, and the next process need not wait for the lease", () =>
    inFile(async (options) => {
      const stop = new AbortController()
      const order: Array<string> = []
      const first = lead({ ...options, lease: "1 hour", self: "a", signal: stop.signal }, async (leading) => {
        order.push("a leads")
        await untilAborted(leading).catch(() => setTimeout(50))
        order.push("a ends")
      })
      await until(() => order.length === 1)
      const next = lead({ ...options, lease: "1 hour", self: "b", signal: AbortSignal.timeout(60_000) }, () =>
        order.push("b leads")
      )
      stop.abort()
      assert.isUndefined(await first)
      await next
      assert.deepStrictEqual(order, ["a leads", "a ends", "b leads"])
      assert.isUndefined(await lead({ ...options, signal: AbortSignal.abort() }, () => order.push("never")))
      assert.strictEqual(order.length, 3)
    })
  )

  it.live("stops and hands over although the work ignores its signal, and fails that work's check", () =>
    inFile(async (options) => {
      const stop = new AbortController()
      const started = Promise.withResolvers<Leading>()
      const stuck = lead({ ...options, lease: "1 hour", handOver: 300, signal: stop.signal }, (leading) => {
        started.resolve(leading)
        return new Promise(() => {})
      })
      const { check } = await started.promise
      stop.abort()
      assert.isUndefined(await stuck)
      assert.strictEqual(await lead({ ...options, self: "b" }, () => "leads"), "leads")
      assert.throws(check, LeadershipLost)
    })
  )

  it.live("elects among processes that only know each other", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const ports = yield* Effect.promise(() => freePorts(3))
      const peers = Object.fromEntries(["a", "b", "c"].map((id, index) => [id, `http://127.0.0.1:${ports[index]}`]))
      const order: Array<string> = []
      // Who has led stays, so that the others keep their majority.
      const all = yield* Effect.scoped(
        Effect.gen(function* () {
          const signal = yield* Effect.abortSignal
          const all = Object.keys(peers).map((self) =>
            lead(
              { peers, self, secret: "sixteen characters", stateFile: join(folder, self), lease, signal },
              async (leading) => {
                leading.check()
                order.push(`${self} leads`)
                await untilAborted(leading)
              }
            )
          )
          yield* Effect.promise(() => until(() => order.length === 1))
          return all
        })
      )
      assert.deepStrictEqual(yield* Effect.promise(() => Promise.all(all)), [undefined, undefined, undefined])
      assert.strictEqual(new Set(order).size, order.length)
    }).pipe(Effect.scoped)
  )

  it.live("shuts out a peer without the secret, unless the others still accept plaintext", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const ports = yield* Effect.promise(() => freePorts(3))
      const peers = Object.fromEntries(["a", "b", "c"].map((id, index) => [id, `http://127.0.0.1:${ports[index]}`]))
      const secret = "sixteen characters"
      const said = []
      const logger = { info() {}, warn: (_, message) => said.push(message), error() {} }
      const joinAs = (self, trust) =>
        Effect.acquireRelease(
          Effect.promise(() => joinElection({ peers, self, stateFile: join(folder, self), lease, logger, ...trust })),
          (election) => Effect.promise(election.stop)
        )
      // The first election needs every peer.
      const a = yield* joinAs("a", { plaintext: true })
      yield* Effect.scoped(
        Effect.gen(function* () {
          for (const self of ["b", "c"]) yield* joinAs(self, { secret })
          yield* Effect.promise(() => until(() => said.filter((line) => line.startsWith("this node")).length >= 3))
          assert.isUndefined(a.leader())
        })
      )
      for (const self of ["b", "c"]) yield* joinAs(self, { secret, plaintext: true })
      // On a machine that stalls, any of the three may win.
      yield* Effect.promise(() => until(() => a.leader() !== undefined))
    }).pipe(Effect.scoped)
  )

  it.live("takes undefined as unset, and sends its lines to a logger", () =>
    inFile(async (options) => {
      const lines: Array<string> = []
      const keep = (level: string) => (_: object, message: string) => lines.push(`${level} ${message}`)
      const logger = { info: keep("info"), warn: keep("warn"), error: keep("error") }
      const unset = Object.fromEntries(
        ["peers", "self", "stateFile", "lease", "name", "handOver"].map((name) => [name, undefined])
      )
      assert.strictEqual(await lead({ ...options, ...unset, logger }, () => "leads"), "leads")
      assert.isNotEmpty(lines)
      for (const line of lines) assert.match(line, /^info /)
    })
  )

  it.live("gives a logger of NestJS one text for each line, with the fields in it", () =>
    inFile(async (options) => {
      const lines: Array<ReadonlyArray<unknown>> = []
      const keep = (...parts: Array<unknown>) => void lines.push(parts)
      await lead({ ...options, logger: { log: keep, warn: keep, error: keep } }, () => {})
      for (const parts of lines) assert.lengthOf(parts, 1)
      assert.match(lines.join("\n"), /^\w.* \w+=\d+\b/m)
    })
  )

  it.each([
    [
      { store: "sqlite:app.db", logger: () => {} },
      "lead: logger must be an object with the methods info, warn and error, or a Logger of NestJS"
    ],
    [{ store: "sqlite:app.db", signal: new AbortController() }, "lead: signal must be an AbortSignal"],
    [{ store: "sqlite:app.db", signal: null }, "lead: signal must be an AbortSignal"],
    [{ peers: { a: undefined } }, /^lead: peers.a must be/],
    [
      {},
      "lead: set store to a database that all processes reach, such as sqlite:coterie.db, or peers to the processes themselves"
    ],
    [
      { store: "mysql://me:pw@host/db" },
      'lead: store must begin with sqlite:, postgres:, redis:, rqlite:, etcd: or kubernetes:, not "mysql://***@host/db"'
    ],
    [
      { store: "sqlite:app.db", lease: "10 ms" },
      'lead: lease must be a time such as "5 seconds", 5000 (ms) or { seconds: 5 }, not "10 ms"'
    ],
    [{ store: "sqlite:app.db", lease: 10 }, "lead: lease must be 500 ms to 1 day, not 10 ms"],
    [
      { peers: { a: "10.0.0.1:7070" } },
      'lead: peers.a must be a URL with a port such as http://10.0.0.1:7070, not "10.0.0.1:7070"'
    ],
    [{ peers: { a: "http://10.0.0.1:7070" }, self: "b" }, 'lead: self must be one of the peers, a, not "b"'],
    [{ peers: { a: "http://10.0.0.1:7070" }, self: "a" }, "lead: stateFile is needed with peers"],
    [
      { peers: { a: "http://10.0.0.1:7070", b: "http://10.0.0.2:7070" }, self: "a", stateFile: "a" },
      "lead: peers must be three or more: of two, neither leads without the other; a store serves two"
    ],
    [{ peers: three, self: "a", stateFile: "a" }, /^lead: secret is needed with peers: .* or set plaintext: true/],
    [{ store: "sqlite:x", secret: "sixteen characters" }, "lead: secret is for peers, not for a store"],
    [{ store: "sqlite:x", stateFile: "a" }, "lead: stateFile is for peers; a store keeps the state itself"],
    [
      { store: "sqlite:x", leese: "5s" },
      /^lead: leese is not an option; the options are store, .*Did you mean lease\?$/
    ],
    [
      { store: "sqlite:/nowhere/app.db" },
      /^open of a lease in sqlite: .*\/nowhere\/app.db: unable to open database file$/
    ]
  ])("refuses %j in one sentence", async (options, sentence) => {
    const refusal = await lead(options as LeadOptions, () => "leads").catch((cause: unknown) => cause)
    assert.instanceOf(refusal, Error)
    if (sentence instanceof RegExp) assert.match(refusal.message, sentence)
    else assert.strictEqual(refusal.message, sentence)
  })
})
