/** Brings slots to the shards where they are wanted, job by job, looking at the servers before each step. */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect } from "effect"

import type { SlotMove } from "./core/cutJobs.ts"
import { type Dropped, nextStep, type Step } from "./core/nextStep.ts"
import { firstJobKeys, nextJobKeys, slotKeysMax } from "./core/pause.ts"
import { type JobEnd, type JobWorld, migrateJob } from "./migrateJob.ts"
import type { ValkeyOptions } from "./ValkeyOptions.ts"

/** Time between two looks at a cluster that is not ready, and after a job that failed. */
export const retryInterval = Duration.millis(500)

/** What moving takes. */
export interface MoveWorld extends JobWorld {
  readonly options: Pick<ValkeyOptions, "patience" | "pauseMax">
  /** Keys in a slot, as of the start. */
  readonly keysOf: (slot: number) => number
}

/** Moves the slots and returns those that stay, each with its reason. Gives up when nothing moved for `patience`. */
export const moveSlots: (
  world: MoveWorld,
  moves: ReadonlyArray<SlotMove>
) => Effect.Effect<ReadonlyArray<Dropped>> = Effect.fn("Valkey.moveSlots")(function* (world, moves) {
  const sizes = makeJobSizes(Duration.toMillis(world.options.pauseMax))
  const limits = { keysOf: world.keysOf, ...sizes }
  const dropped: Array<Dropped> = []
  let left = moves
  let movedAt = yield* monotonicMillis
  for (;;) {
    const step = yield* Effect.match(world.observe, {
      onSuccess: (view) => nextStep(view, left, limits),
      onFailure: ({ message }): Step => ({ left, dropped: [], jobs: [], obstacle: message })
    })
    left = step.left
    dropped.push(...step.dropped)
    if (left.length === 0) return dropped

    const ends = yield* Effect.forEach(step.jobs, (job) => migrateJob(world, job), {
      concurrency: "unbounded"
    })
    for (const end of ends) sizes.learn(end)
    const obstacle = step.obstacle ?? ends.find(({ failure }) => failure !== undefined)?.failure
    const now = yield* monotonicMillis
    if (ends.some(({ failure }) => failure === undefined)) movedAt = now
    if (obstacle === undefined) continue
    if (now - movedAt > Duration.toMillis(world.options.patience)) {
      return [...dropped, ...left.map((move) => ({ move, reason: obstacle }))]
    }
    yield* world.publish({ _tag: "Waiting", reason: obstacle })
    yield* Effect.sleep(retryInterval)
  }
})

/** How many keys a job may move, learned for each source from the pauses that its jobs made. */
const makeJobSizes = (pauseMaxMillis: number) => {
  const learned = new Map<string, number>()
  const keysMax = (from: string): number => learned.get(from) ?? firstJobKeys(pauseMaxMillis)
  return {
    keysMax,
    slotKeysMax: (from: string): number => slotKeysMax(keysMax(from), pauseMaxMillis),
    learn: ({ failure, job, pauseMillis }: JobEnd): void => {
      if (failure !== undefined) return
      learned.set(job.from, nextJobKeys(keysMax(job.from), { keys: job.keys, pauseMillis }, pauseMaxMillis))
    }
  }
}
