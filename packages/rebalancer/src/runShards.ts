/**
 * Shards for programs that do not use Effect: an async function that runs for each shard, in one process at a time.
 *
 * Options name the place where the processes meet, and nothing else is to be assembled; it is `Shards.layer` all the same.
 */
import { promiseWork } from "@coterie/election/lead/promiseWork"
import { untilProcessStops } from "@coterie/election/lead/untilProcessStops"
import { checkOptions, OptionInvalid } from "@coterie/membership/options"
import { Cause, Duration, Effect, Exit, Layer, References, type Schema, type Scope } from "effect"

import { meet, RunOptions } from "./runShards/meet.ts"
import { ShardDirectory } from "./ShardDirectory.ts"
import { ShardLease, type ShardQuestion } from "./ShardLease.ts"
import { type ShardCallOptions, type ShardOwner, Shards } from "./Shards.ts"

/** One ownership of a shard by this process. */
export interface OwnedShard {
  /** Aborted when the shard leaves this process. Hand it to everything that waits, and return soon after: the next owner waits for you. */
  readonly signal: AbortSignal
  /** Fencing token: higher than that of every owner before. A database that keeps the highest one can refuse those who come late. */
  readonly token: number
  /** Throws `ShardLost` unless this process owns the shard at this moment, by the clock. Call it right before what only the owner may do. */
  readonly check: () => void
  /** Answers what `call` asks about the keys of this shard, in whatever process, until the shard leaves. */
  readonly answer: (handler: (asked: ShardQuestion) => Promise<Schema.Json> | Schema.Json) => void
}

/** Where the processes meet, what the shards are called, and what runs for one. */
export type RunShardsOptions = (typeof RunOptions)["~type.make.in"] & {
  /**
   * The work of one shard. It may return early: the shard stays here, and `answer` goes on. When it throws, the error is logged and the work
   * starts again after a moment. Without `run` this process owns nothing, knows the owners and calls them.
   */
  readonly run?: (shard: number, owned: OwnedShard) => unknown
  /** Hands all shards over when aborted. Without it SIGTERM and SIGINT do this, and then end the process as ever. */
  readonly signal?: AbortSignal
}

/** The shards as this process sees them. */
export interface RunningShards {
  /** Who owns the key's shard, from the local copy; undefined while nobody is known to. */
  readonly ownerOf: (key: string) => ShardOwner | undefined
  /** Asks the owner of a key, which answers by `answer`. Rejects with `ShardCallFailed`. */
  readonly call: (key: string, question: Schema.Json, options?: ShardCallOptions) => Promise<Schema.Json>
  /** Resolves when this process takes part and every shard is owned: a rolling restart may go on then. */
  readonly ready: () => Promise<void>
  /** Hands all shards over and takes no more; resolves when the last one is gone. */
  readonly drain: () => Promise<void>
  /** Hands all shards over and takes part no more; the process ends by itself if nothing else keeps it. */
  readonly stop: () => Promise<void>
  /** Resolves when this process has stopped to take part, whatever the reason. */
  readonly ended: Promise<void>
}

/** Time to hand over after SIGTERM: `handOver` and as long again for what is left then, by default. */
const graceMillis = 20_000

/** Takes part, and resolves when other processes can reach this one. Wrong options and a port that cannot be opened reject the promise. */
export const runShards = async ({ run, signal, ...input }: RunShardsOptions): Promise<RunningShards> => {
  const told = signal === undefined ? untilProcessStops(graceMillis) : { signal, ended: () => {} }
  const stopping = new AbortController()
  const started = Promise.withResolvers<RunningShards>()
  const ended = Promise.withResolvers<void>()
  const program = Effect.flatMap(Shards, (shards) => {
    started.resolve(toPromises(shards, { stopping, ended: ended.promise }))
    return Effect.never
  }).pipe(
    Effect.provide(shardsAt(input, run)),
    // Who does not know Effect has no logger of its own: only trouble is told.
    Effect.provideService(References.MinimumLogLevel, "Warn")
  )
  const takePart = async () => {
    const exit = await Effect.runPromiseExit(program, {
      signal: AbortSignal.any([told.signal, stopping.signal])
    })
    // Does nothing once it has started.
    if (Exit.isFailure(exit)) started.reject(Cause.squash(exit.cause))
    ended.resolve()
    told.ended()
  }
  void takePart()
  return started.promise
}

const shardsAt = (input: (typeof RunOptions)["~type.make.in"], run: RunShardsOptions["run"]) =>
  Layer.unwrap(
    Effect.map(
      Effect.andThen(refuseUnknown(input), checkOptions("runShards", RunOptions, input)),
      (options) => {
        const { capacity, expect, handOver, lease, name, ops, shards } = options
        const running = Shards.layer({
          name,
          shards,
          capacity,
          handOver,
          ...(expect === undefined ? {} : { expect }),
          ...(run === undefined ? {} : { run: (shard) => runPromise(shard, run) }),
          interval: Duration.divideUnsafe(lease, 4)
        })
        const asked = ops === undefined ? Layer.empty : Layer.provide(serving(ops), ShardDirectory.layer())
        return Layer.provideMerge(asked, running).pipe(Layer.provide(meet(options)))
      }
    )
  )

/** Callers in plain JavaScript have no compiler to find a misspelt option. */
const refuseUnknown = (input: object): Effect.Effect<void> => {
  const known = [...Object.keys(RunOptions.fields), "run", "signal"].toSorted()
  const option = Object.keys(input).find((name) => !known.includes(name))
  if (option === undefined) return Effect.void
  const detail = `${option} is not an option; the options are ${known.join(", ")}`
  return Effect.die(new OptionInvalid({ of: "runShards", option, detail }))
}

/** Loaded only where it is wanted. */
const serving = (port: number) =>
  Layer.unwrap(
    Effect.map(
      Effect.promise(() => import("./runShards/serveShards.ts")),
      ({ serveShards }) => serveShards(port)
    )
  )

const runPromise = Effect.fnUntraced(function* (shard: number, run: NonNullable<RunShardsOptions["run"]>) {
  const lease = yield* ShardLease
  const context = yield* Effect.context<Scope.Scope>()
  // Tells work that has returned as well.
  const leaving = yield* Effect.acquireRelease(
    Effect.sync(() => new AbortController()),
    (controller) => Effect.sync(() => controller.abort())
  )
  yield* promiseWork(
    (interrupted) => {
      interrupted.addEventListener("abort", () => leaving.abort())
      return run(shard, {
        signal: leaving.signal,
        token: lease.token,
        check: () => Effect.runSyncWith(context)(lease.check),
        answer: (handler) =>
          Effect.runSyncWith(context)(lease.answer((asked) => Effect.promise(async () => handler(asked))))
      })
    },
    (cause) => cause
  ).pipe(Effect.annotateLogs({ shard }))
})

const toPromises = (
  shards: Shards["Service"],
  { ended, stopping }: { readonly stopping: AbortController; readonly ended: Promise<void> }
): RunningShards => ({
  ownerOf: (key) => Effect.runSync(shards.ownerOf(key)),
  call: (key, question, options) => Effect.runPromise(shards.call(key, question, options)),
  ready: () => Effect.runPromise(shards.ready),
  drain: () => Effect.runPromise(shards.drain),
  stop: () => {
    stopping.abort()
    return ended
  },
  ended
})
