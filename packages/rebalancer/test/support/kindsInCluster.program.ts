/** A process with kinds of shards and a leader's task on `ShardCluster.layer`. The test steers it by messages. */
import { once } from "node:events"

import { Election, leaderTask } from "@coterie/election"
import { Cause, Effect, Latch, Layer, Logger, ManagedRuntime, Schema } from "effect"

import { ShardKind } from "../../src/index.ts"
import { ShardCluster } from "../../src/ShardCluster.ts"

const { hasBrokenTask = false, kinds = {}, ...options } = JSON.parse(process.argv[2] ?? "")
const seen = { starts: 0, stops: 0, tasks: 0, log: "" }
const mayStop = Latch.makeUnsafe(true)

const declared = Object.entries<{ shards?: number }>(kinds).map(([name, { shards = 4, ...own }]) => {
  const Kind = ShardKind.make({ name, shards, request: Schema.Null, reply: Schema.String })
  const run = Effect.fn(function* () {
    seen.starts++
    yield* Effect.addFinalizer(() => Effect.suspend(() => (seen.stops++, mayStop.await)))
    yield* Kind.answer(() => Effect.succeed(`${name} at ${options.self}`))
  })
  return { Kind, layer: Kind.layer({ run, ...own }) }
})
const task = Effect.sync(() => {
  seen.tasks++
  if (hasBrokenTask) throw new Error("a bug")
})
const logger = Logger.make(({ message }) => void (seen.log += `${JSON.stringify(message)}\n`))
const runtime = ManagedRuntime.make(
  Layer.merge(ShardKind.merge(...declared.map(({ layer }) => layer)), leaderTask(task)).pipe(
    Layer.provideMerge(ShardCluster.layer({ name: "app", ...options })),
    Layer.provide(Logger.layer([logger]))
  )
)
const kindOf = (name) => declared.find(({ Kind }) => Kind.name === name).Kind

const commands = {
  start: () => Effect.void,
  ready: () => Effect.forEach(declared, ({ Kind }) => Kind.use(({ ready }) => ready)),
  call: (name, key = "key") => kindOf(name).call(key, null, { timeout: 30_000 }),
  drain: (name) => kindOf(name).use(({ drain }) => drain),
  leads: () => Election.use(({ isLeader }) => isLeader),
  explain: () => Election.use(({ explain }) => explain),
  resign: () => Election.use(({ resign }) => resign)
}
/** These need no layer, so they also work while it is starting or closing. */
const plainCommands = {
  seen: () => seen,
  hold: () => mayStop.closeUnsafe(),
  release: () => mayStop.openUnsafe()
}

const obey = async ({ args, id, name }) => {
  if (name in plainCommands) return void process.send({ id, value: plainCommands[name]() })
  const exit = await runtime.runPromiseExit(commands[name](...args))
  if (exit._tag === "Success") process.send({ id, value: exit.value })
  else process.send({ id, error: `${Cause.hasDies(exit.cause) ? "defect" : "failure"}: ${Cause.pretty(exit.cause)}` })
}
process.on("message", (message) => void obey(message))

await once(process, "SIGTERM")
await runtime.dispose()
// The process must end by itself.
process.disconnect()
