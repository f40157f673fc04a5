/** Plans in a worker thread, so that the process stays responsive while a large cluster is planned. */
import { existsSync } from "node:fs"
import { Worker } from "node:worker_threads"

import { Effect, Schema, Semaphore } from "effect"

import type { planRound, Round } from "./core/steadyPlanner.ts"

type Request = Parameters<typeof planRound>

/** The thread could not be started, or broke down; the next plan starts another. */
export class PlannerThreadFailed extends Schema.TaggedError<PlannerThreadFailed>()("PlannerThreadFailed", {
  cause: Schema.Defect()
}) {
  override get message(): string {
    return `the planner's thread failed: ${String(this.cause)}`
  }
}

/** `planRound` in a thread that starts with the first snapshot and ends with the scope. Plans are made one at a time. */
export const makePlannerThread = Effect.gen(function* () {
  const planning = yield* Semaphore.make(1)
  let worker: Worker | undefined
  const stop = Effect.suspend(() => {
    const ending = worker
    worker = undefined
    return ending === undefined ? Effect.void : Effect.promise(() => ending.terminate())
  })
  yield* Effect.addFinalizer(() => stop)

  return (...request: Request): Effect.Effect<Round, PlannerThreadFailed> =>
    Effect.try({
      try: () => (worker ??= new Worker(workerFile())),
      catch: (cause) => new PlannerThreadFailed({ cause })
    }).pipe(
      Effect.flatMap((thread) => ask(thread, request)),
      // A thread that failed or was interrupted would answer the next snapshot with a stale plan.
      Effect.onError(() => stop),
      Semaphore.withPermit(planning)
    )
})

const ask = (thread: Worker, request: Request): Effect.Effect<Round, PlannerThreadFailed> =>
  Effect.callback<Round, PlannerThreadFailed>((resume) => {
    // Remove only our two listeners: a worker stops delivering messages when its internal ones are gone.
    const stopListening = (): void => {
      thread.off("message", succeed).off("error", fail)
      thread.unref()
    }
    const succeed = (round: Round): void => {
      stopListening()
      resume(Effect.succeed(round))
    }
    const fail = (cause: unknown): void => {
      stopListening()
      resume(Effect.fail(new PlannerThreadFailed({ cause })))
    }
    thread.on("message", succeed).on("error", fail)
    // Only a pending plan keeps the process alive.
    thread.ref()
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- threads have no origin
    thread.postMessage(request)
    return Effect.sync(stopListening)
  })

/** The worker's file: beside this one in the sources and in `dist`, in the installed package when this one was bundled. */
const workerFile = (): URL => {
  const beside = new URL(`./plannerWorker${import.meta.url.endsWith(".ts") ? ".ts" : ".js"}`, import.meta.url)
  return existsSync(beside) ? beside : new URL(import.meta.resolve("@coterie/rebalancer/internal/plannerWorker"))
}
