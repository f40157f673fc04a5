/** Lets a test halt all work of a node. Interrupting its fibers would run their finalizers, which a crash does not. */
import { Clock, Context, Effect, Fiber, Scheduler, type Supervisor } from "effect"

/** Declared by its key, because Effect before 4.1.2 has no such module. There, detached fibers outlive their node. */
const CurrentSupervisor = Context.Reference<Supervisor.Supervisor | undefined>("effect/Supervisor", {
  defaultValue: () => undefined
})

/**
 * Makes a scheduler and a clock that work like the current ones, except between `halt` and `resume`, and a supervisor
 * that knows every fiber of the node.
 */
export const makeHaltableRuntime = Effect.gen(function* () {
  const parent = yield* Scheduler.Scheduler
  const parentClock = yield* Clock.Clock
  /** Defined while the node is halted. */
  let held: Array<() => void> | undefined
  const unlessHalted = (now: () => void, later = now): void => (held === undefined ? now() : void held.push(later))

  const resume = (): void => {
    const waiting = held ?? []
    held = undefined
    for (const proceed of waiting) proceed()
  }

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

  const fibers = new Set<Fiber.Fiber<unknown, unknown>>()
  const supervisor: Supervisor.Supervisor = {
    onStart: (fiber) => void fibers.add(fiber),
    onEnd: (fiber) => void fibers.delete(fiber),
    onBlock: () => undefined,
    onUnblock: () => undefined
  }

  return {
    services: Context.make(Scheduler.Scheduler, scheduler).pipe(
      Context.add(Clock.Clock, clock),
      Context.add(CurrentSupervisor, supervisor)
    ),
    /**
     * Interrupts the node's fibers, also those that their finalizers start. A process would not wait for them at all,
     * so those that hang are halted.
     */
    interruptAll: Effect.gen(function* () {
      while (fibers.size > 0) yield* Fiber.interruptAll([...fibers])
    }).pipe(
      Effect.interruptible,
      Effect.timeoutOrElse({ duration: "10 seconds", orElse: () => Effect.sync(() => void (held ??= [])) })
    ),
    halt: (): void => void (held ??= []),
    resume,
    /**
     * Resumes, but interrupts the halted fibers first, so that they go on with their finalizers and not with their
     * work.
     */
    interruptHalted: (): void => {
      if (held !== undefined) for (const fiber of Array.from(fibers)) fiber.interruptUnsafe()
      resume()
    }
  }
})
