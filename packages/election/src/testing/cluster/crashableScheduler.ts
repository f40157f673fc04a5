/** Lets a test halt all fibers of a node. Interrupting them would run their finalizers, which a crash does not. */
import type { Scheduler } from "effect"

/** A scheduler that passes tasks on to `parent`, except between `halt` and `resume`. */
export const makeCrashableScheduler = (parent: Scheduler.Scheduler) => {
  /** Defined while the node is halted. */
  let held: Array<() => void> | undefined
  const scheduler: Scheduler.Scheduler = {
    executionMode: parent.executionMode,
    // A fiber that a timer or another fiber wakes runs without a task, until it is told to yield.
    shouldYield: (fiber) => held !== undefined || parent.shouldYield(fiber),
    makeDispatcher: () => {
      const dispatcher = parent.makeDispatcher()
      const scheduleTask = (task: () => void, priority: number): void =>
        dispatcher.scheduleTask(() => {
          if (held === undefined) task()
          else held.push(() => scheduleTask(task, priority))
        }, priority)
      return { scheduleTask, flush: () => dispatcher.flush() }
    }
  }
  return {
    scheduler,
    halt: (): void => void (held ??= []),
    resume: (): void => {
      const tasks = held ?? []
      held = undefined
      for (const schedule of tasks) schedule()
    }
  }
}
