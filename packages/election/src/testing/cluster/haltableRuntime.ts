/** Lets a test halt all work of a node. Interrupting its fibers would run their finalizers, which a crash does not. */
import { Clock, Context, Effect, Scheduler } from "effect"

/** Makes a scheduler and a clock that work like the current ones, except between `halt` and `resume`. */
export const makeHaltableRuntime = Effect.gen(function* () {
  const parent = yield* Scheduler.Scheduler
  const parentClock = yield* Clock.Clock
  /** Defined while the node is halted. */
  let held: Array<() => void> | undefined
  const unlessHalted = (now: () => void, later = now): void => (held === undefined ? now() : void held.push(later))

  const scheduler: Scheduler.Scheduler = {
    executionMode: parent.executionMode,
    // A fiber that another fiber wakes runs without a task, until it is told to yield.
    shouldYield: (fiber) => held !== undefined || parent.shouldYield(fiber),
    makeDispatcher: () => {
      const dispatcher = parent.makeDispatcher()
      const scheduleTask = (task: () => void, priority: number): void =>
        dispatcher.scheduleTask(() => unlessHalted(task, () => scheduleTask(task, priority)), priority)
      return { scheduleTask, flush: () => dispatcher.flush() }
    }
  }

  // Alarms, such as SWIM's, sleep on the node's clock but not on its fibers.
  const whileHalted = Effect.callback<void>((wake) => unlessHalted(() => wake(Effect.void)))
  const clock: Clock.Clock = {
    // oxlint-disable-next-line typescript/no-misused-spread -- a TestClock has its methods as own properties
    ...parentClock,
    sleep: (duration) => Effect.andThen(parentClock.sleep(duration), whileHalted)
  }

  return {
    services: Context.add(Context.make(Scheduler.Scheduler, scheduler), Clock.Clock, clock),
    halt: (): void => void (held ??= []),
    resume: (): void => {
      const waiting = held ?? []
      held = undefined
      for (const proceed of waiting) proceed()
    }
  }
})
