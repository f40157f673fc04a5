/**
 * The service that every entrance runs, with Effect and with promises. It has a leader's task, a job, and shards that
 * append to a log, and it tells `note` all that it does.
 */
// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off missingEffectError:off
import { appendFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { inspect } from "node:util"

import { LeaderLease, leaderTask } from "@coterie/election"
import { scheduledJob } from "@coterie/election/ScheduledJobs"
import { ShardKind, ShardLease } from "@coterie/rebalancer"
import { Clock, Effect, ErrorReporter, Layer, Schedule, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

/** Also the name of each cluster, so that `runShards` and `ShardCluster` can share one. */
export const name = "bank"

const beatMillis = 100

/** The position in a shard's log is its size. */
const logOf = ({ folder }, shard) => {
  const path = join(folder, `shard-${shard}`)
  const size = () => statSync(path, { throwIfNoEntry: false })?.size ?? 0
  return { size, append: () => (appendFileSync(path, "."), size()) }
}

/** The time is read before the check, so a beat proves that the process held the lease at that time. */
const beats = (note, subject, { check, token }) =>
  Effect.suspend(() => {
    const at = process.hrtime.bigint()
    return Effect.map(check, () => note({ at, beat: subject, token }))
  }).pipe(Effect.ignore, Effect.repeat(Schedule.spaced(beatMillis)))

/** The same with promises. `tokenNow` returns a token only while the process holds the lease. */
export const beatUntil = async (signal, note, subject, tokenNow) => {
  for (; !signal.aborted; await sleep(beatMillis)) {
    const at = process.hrtime.bigint()
    const token = await Promise.try(tokenNow).catch(() => undefined)
    if (token !== undefined) note({ at, beat: subject, token })
  }
}

export const task = ({ hasTask }, note) =>
  hasTask ? leaderTask(LeaderLease.use((lease) => beats(note, "task", lease))) : Layer.empty

export const job = (note) =>
  scheduledJob(
    { name: "report", cron: "* * * * * *" },
    Effect.gen(function* () {
      note({ beat: "job", token: (yield* LeaderLease).token, millis: yield* Clock.currentTimeMillis })
    })
  )

/** The kinds, and the calls of a node that has built them. `how` is `layer` or `layerLocal`. */
export const kinds = (spec, note, how = "layer") => {
  const { shards, ...own } = spec.kind
  const Bank = ShardKind.make({ name, shards, request: ShardKind.unchecked(), reply: ShardKind.unchecked() })
  const rpcs = RpcGroup.make(Rpc.make("Deposit", { success: Schema.Int }), Rpc.make("Break"))
  const Accounts = ShardKind.make({ name: "accounts", shards: 2, rpcs })
  const call = (key, question, options) => Bank.call(key, question, { timeout: "1 minute", ...options })
  const state = {
    open: () => Effect.succeed({ position: 0 }),
    catchUp: (copy, shard) => Effect.sync(() => (copy.position = logOf(spec, shard).size()))
  }
  const run = Effect.fn(function* (shard, { state: copy }) {
    const lease = yield* ShardLease
    note({ loaded: shard, position: copy.position })
    yield* Effect.forkScoped(beats(note, `shard ${shard}`, lease))
    yield* Bank.answer(
      Effect.fn(function* ({ key, question: { id, value, via } }) {
        if (id === undefined) return via === undefined ? value : yield* call(via, {})
        note({ ran: id })
        yield* call(`other than ${key}`, { via: key })
        yield* lease.check
        return { shard, position: logOf(spec, shard).append() }
      })
    )
  })
  const account = Effect.sync(() => {
    let balance = 0
    return {
      Deposit: () =>
        Effect.flatMap(Effect.succeed(balance), (old) =>
          Effect.delay(
            Effect.sync(() => (balance = old + 1)),
            10
          )
        ),
      Break: () => Effect.die(new Error("a bug"))
    }
  })
  const reporter = ErrorReporter.layer([ErrorReporter.make(({ error }) => note({ reported: error.message }))])
  const layers = [
    Bank[how]({ ...own, state, run }),
    ...(spec.hasEntities ? [Accounts[how]({ expect: own.expect, run: () => Accounts.entities(() => account) })] : [])
  ]
  const client = (key) => Accounts.client(key, { timeout: "1 minute" })
  return {
    layer: Layer.provide(ShardKind.merge(...layers), reporter),
    callsIn: (context) => {
      const run = Effect.runPromiseWith(context)
      return {
        call: (...args) => run(Effect.suspend(() => call(...args))),
        deposit: (key) => run(client(key).Deposit()),
        break: (key) => run(client(key).Break()),
        sleep: (millis) => run(Effect.sleep(millis))
      }
    }
  }
}

/** The options of `runShards` and `testShards`. `noteOf` gets the `host` of `testShards`; `call` is the process's own. */
export const promiseShards = (spec, noteOf, call) => {
  let balance = 0
  const deposit = async () => (balance = (await sleep(10, balance)) + 1)
  return {
    name,
    ...spec.kind,
    state: { open: () => ({ position: 0 }), catchUp: (copy, shard) => (copy.position = logOf(spec, shard).size()) },
    run: (shard, { answer, check, host, signal, state, token }) => {
      const note = noteOf(host)
      const ask = (key, question) => call(host)(key, question, { timeout: "1m" })
      note({ loaded: shard, position: state.position })
      void beatUntil(signal, note, `shard ${shard}`, () => (check(), token))
      const handle = async ({ key, question: { id, isDeposit, value, via } }) => {
        if (isDeposit) return deposit()
        if (id === undefined) return via === undefined ? value : ask(via, {})
        note({ ran: id })
        await ask(`other than ${key}`, { via: key })
        check()
        return { shard, position: logOf(spec, shard).append() }
      }
      answer(handle, { oneAtATime: spec.hasEntities })
    }
  }
}

/** The calls of a process of `runShards` or `testShards`. */
export const promiseCalls = (shards) => ({
  call: async (key, question, options) => shards.call(key, question, { timeout: "1m", ...options }),
  deposit: (key) => shards.call(key, { isDeposit: true }, { timeout: "1m" }),
  sleep
})

const outcomeOf = (calling) =>
  calling.then(
    (answer) => ({ outcome: "answered", answer }),
    ({ code, message, outcome }) => ({ outcome, code, message })
  )

/** What a test can ask of a node. These run in the node, because some of their values cannot be sent to it. */
export const requests = {
  /** Writes until the node ends. Each write calls another key, which calls back. */
  keepWriting: ({ call, sleep }, note, prefix) => {
    const loop = async () => {
      for (let count = 0; ; count++, await sleep(beatMillis)) {
        const id = `${prefix} ${count}`
        note({ called: id, ...(await outcomeOf(call(`key ${count % 16}`, { id }))) })
      }
    }
    loop().catch(() => {})
  },
  echo: ({ call }) => outcomeOf(call("ann", { value: 7 })),
  deposits: ({ deposit }) => Promise.all(Array.from({ length: 10 }, () => deposit("ann"))),
  bug: (calls) => outcomeOf(calls.break("bob")),
  misspeltOption: ({ call }) => outcomeOf(call("ann", { value: 7 }, { timeOut: 1000 })),
  temporalTimeout: ({ call }) =>
    outcomeOf(call("ann", { value: 7 }, { timeout: Temporal.Duration.from({ minutes: 1 }) })),
  awkwardValues: async ({ call }) => {
    const values = [
      new URL("https://shop.example/4711"),
      Object.assign([1], { extra: 4711 }),
      new Map([[4711, new Date(0)]])
    ]
    const results = await Promise.all(values.map((value) => outcomeOf(call("ann", { value }))))
    return results.map(({ answer, outcome }) => (outcome === "answered" ? inspect(answer).includes("4711") : outcome))
  }
}
