/**
 * Keeps the copies of shards' state in this process.
 *
 * It decides nothing itself: the core does. This file runs the user's `open` and `catchUp`, holds what they made, and
 * wakes those who wait.
 */
import { driveCore, leaseClock } from "@coterie/election/internal/driveCore"
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { Cause, Deferred, Effect, Exit, Fiber, Latch, Scope } from "effect"

import { reportDefects } from "../calls/reportDefects.ts"
import { describeThrown } from "../calls/values.ts"
import {
  type CopiesEffect,
  type CopiesEvent,
  type CopiesOptions,
  type CopiesState,
  startCopies,
  stepCopies,
  type StepResult
} from "../host/core/hostCopies.ts"
import { CatchUpFailed, type ShardState } from "../model/ShardState.ts"
import { makeCopyEvents } from "./reportCopies.ts"

/** A state that `open` has returned. */
export interface OpenCopy<State = unknown> {
  readonly state: State
  /** Returns the position after a catch-up that begins from now on. */
  readonly catchUp: Effect.Effect<number, CatchUpFailed>
  /** Fails when the state is thrown away. */
  readonly lost: Effect.Effect<never, CatchUpFailed>
}

/** The copies of one process. */
export interface Copies<State = unknown> {
  /** To be read only. */
  readonly state: CopiesState
  readonly source: ShardState<State>
  readonly apply: (event: CopiesEvent) => Effect.Effect<unknown>
  /** The copy of a shard, if it is open. */
  readonly find: (shard: number) => OpenCopy<State> | undefined
  /** Waits until the copy of an owned shard is open. It is not closed before the scope is. */
  readonly use: (shard: number) => Effect.Effect<OpenCopy<State>, never, Scope.Scope>
  /** Opens whenever the states or roles have changed; the one who reports them closes it. */
  readonly hasChanged: Latch.Latch
  /** Closes all copies for good, and waits for that without a limit. */
  readonly stop: Effect.Effect<void>
}

/** One `open` and what follows from it. */
interface Held<State> {
  readonly scope: Scope.Closeable
  readonly lost: Deferred.Deferred<never, CatchUpFailed>
  /** Closed while the owner's work uses the state. */
  readonly isUnused: Latch.Latch
  open: OpenCopy<State> | undefined
  step: Fiber.Fiber<unknown> | undefined
  /** What the latest step threw, for the log. */
  cause: Cause.Cause<unknown> | undefined
  /** For those who wait for the catch-up in progress, and for the one after it. */
  current: Deferred.Deferred<number, CatchUpFailed> | undefined
  next: Deferred.Deferred<number, CatchUpFailed> | undefined
}

interface Keeper<State> {
  readonly name: string
  readonly source: ShardState<State>
  readonly held: Map<number, Held<State>>
  /** By shard: for an owner that waits for its copy to open. */
  readonly opened: Map<number, Latch.Latch>
  readonly apply: Copies["apply"]
  /** By shard: the latest copy that is being closed. */
  readonly closing: Map<number, Fiber.Fiber<void>>
  readonly events: Effect.Success<ReturnType<typeof makeCopyEvents>>
  readonly hasChanged: Latch.Latch
}

/** How long the next `open` of a shard, or a scope that closes without `stop`, waits for a copy to close. */
const closeTime = "2 seconds"

/** No copies yet. All are closed with the scope. */
export const keepCopies = Effect.fnUntraced(function* <State>(
  name: string,
  options: CopiesOptions,
  source: ShardState<State>
) {
  const state = startCopies(options)
  const context = yield* Effect.context()
  let isStopped = false
  const keeper: Keeper<State> = {
    name,
    source,
    held: new Map(),
    opened: new Map(),
    apply: (event) => driver.apply(event),
    closing: new Map(),
    events: yield* makeCopyEvents(name),
    hasChanged: Latch.makeUnsafe(true)
  }
  const stop = Effect.gen(function* () {
    if (isStopped) return
    isStopped = true
    for (const shard of keeper.held.keys()) yield* close(keeper, shard, "this process has stopped")
    yield* Fiber.awaitAll([...keeper.closing.values()])
  })
  yield* Effect.addFinalizer(() => stop.pipe(closingTimeout(closeTime)))
  const driver = yield* driveCore<CopiesEvent, CopiesEffect>({
    nowMillis: yield* leaseClock,
    step: (event, nowMillis) => (isStopped ? [] : stepCopies(state, event, nowMillis)),
    deadlineMillis: () => (isStopped ? Infinity : state.tickAtMillis),
    tick: { _tag: "Tick" },
    // A promise of the user's starts a fiber without this context, and so without the logger.
    perform: (effect) => Effect.provideContext(perform(keeper, effect), context)
  })
  return {
    state,
    source,
    apply: keeper.apply,
    find: (shard) => keeper.held.get(shard)?.open,
    use: (shard) => use(keeper, shard),
    hasChanged: keeper.hasChanged,
    stop
  } satisfies Copies<State>
})

const perform = <State>(keeper: Keeper<State>, effect: CopiesEffect): Effect.Effect<unknown> => {
  if (effect._tag === "Changed") return keeper.hasChanged.open
  const { shard } = effect
  const held = keeper.held.get(shard)
  switch (effect._tag) {
    case "Open":
      return open(keeper, effect)
    case "CatchUp":
      return held?.open === undefined ? Effect.void : catchUp(keeper, held, held.open.state, effect)
    case "CaughtUp":
      return held?.current === undefined ? Effect.void : Deferred.succeed(held.current, effect.position)
    case "Failed":
      return Effect.andThen(
        keeper.events.failed(shard, effect.error, held?.cause),
        failWaiting([held?.current], () => new CatchUpFailed({ name: keeper.name, shard, detail: effect.error }))
      )
    case "Close":
      return close(keeper, shard, effect.reason)
  }
}

type CopyStep = { readonly shard: number; readonly step: number }

const open = Effect.fnUntraced(function* <State>(keeper: Keeper<State>, step: CopyStep) {
  const { shard } = step
  const held: Held<State> = {
    scope: yield* Scope.make(),
    lost: yield* Deferred.make<never, CatchUpFailed>(),
    isUnused: Latch.makeUnsafe(true),
    open: undefined,
    step: undefined,
    cause: undefined,
    current: undefined,
    next: undefined
  }
  keeper.held.set(shard, held)
  yield* keeper.events.opening
  // The state before this one may hold a resource of the shard, such as a file.
  const before = keeper.closing.get(shard)
  const opening = (before === undefined ? Effect.void : Effect.timeoutOption(Fiber.await(before), closeTime)).pipe(
    Effect.andThen(() => keeper.source.open(shard)),
    Scope.provide(held.scope),
    Effect.map((state): StepResult => {
      held.open = { state, catchUp: awaitCatchUp(keeper, held, shard), lost: Deferred.await(held.lost) }
      return { _tag: "Opened" }
    })
  )
  yield* runStep(keeper, held, step, opening)
})

const catchUp = <State>(keeper: Keeper<State>, held: Held<State>, state: State, step: CopyStep) => {
  held.current = held.next
  held.next = undefined
  held.cause = undefined
  keeper.opened.get(step.shard)?.openUnsafe()
  const catchingUp = Effect.suspend(() => keeper.source.catchUp(state, step.shard))
  return runStep(keeper, held, step, Effect.map(catchingUp, resultOf))
}

const resultOf = (position: unknown): StepResult =>
  position === "reopen" || (typeof position === "number" && Number.isFinite(position))
    ? { _tag: "CaughtUp", position }
    : {
        _tag: "Failed",
        error: `catchUp must return a finite number or "reopen", but returned ${typeof position} ${describeThrown(position)}`
      }

/** The fiber belongs to no scope, because closing one would wait for a step that never ends. */
const runStep = <State>(
  { apply }: Keeper<State>,
  held: Held<State>,
  { shard, step }: CopyStep,
  running: Effect.Effect<StepResult, unknown>
) =>
  running.pipe(
    Effect.onError(reportDefects),
    Effect.catchCause((cause) => {
      held.cause = cause
      return Effect.succeed<StepResult>({ _tag: "Failed", error: describeThrown(Cause.squash(cause)) })
    }),
    Effect.flatMap((result) => apply({ _tag: "Ended", shard, step, result })),
    Effect.forkDetach,
    Effect.map((fiber) => (held.step = fiber))
  )

const awaitCatchUp = <State>({ apply }: Keeper<State>, held: Held<State>, shard: number) =>
  Effect.suspend(() => {
    if (Deferred.isDoneUnsafe(held.lost)) return Deferred.await(held.lost)
    if (held.next !== undefined) return Deferred.await(held.next)
    const next = (held.next = Deferred.makeUnsafe<number, CatchUpFailed>())
    return Effect.andThen(Effect.uninterruptible(apply({ _tag: "Awaited", shard })), Deferred.await(next))
  })

const failWaiting = (
  waiting: ReadonlyArray<Deferred.Deferred<number, CatchUpFailed> | undefined>,
  failure: () => CatchUpFailed
) =>
  Effect.forEach(waiting, (deferred) => (deferred ? Deferred.fail(deferred, failure()) : Effect.void), {
    discard: true
  })

const close = Effect.fnUntraced(function* <State>(keeper: Keeper<State>, shard: number, detail: string) {
  const held = keeper.held.get(shard)
  if (held === undefined) return
  keeper.held.delete(shard)
  const failure = new CatchUpFailed({ name: keeper.name, shard, detail })
  yield* Deferred.fail(held.lost, failure)
  yield* failWaiting([held.current, held.next], () => failure)
  const closing = (held.step === undefined ? Effect.void : Fiber.interrupt(held.step)).pipe(
    Effect.andThen(held.isUnused.await),
    Effect.andThen(Scope.close(held.scope, Exit.void)),
    Effect.onError(reportDefects),
    Effect.catchCause((cause) => Effect.logWarning("the state of a shard could not be closed", { shard }, cause))
  )
  const fiber = yield* Effect.forkDetach(closing)
  // An `open` that hangs has no state to wait for.
  if (held.open !== undefined) keeper.closing.set(shard, fiber)
})

const use = Effect.fnUntraced(function* <State>({ held, opened }: Keeper<State>, shard: number) {
  for (;;) {
    const found = held.get(shard)
    if (found?.open !== undefined) {
      yield* Effect.acquireRelease(found.isUnused.close, () => found.isUnused.open)
      return found.open
    }
    const latch = Latch.makeUnsafe()
    opened.set(shard, latch)
    yield* latch.await
  }
})
