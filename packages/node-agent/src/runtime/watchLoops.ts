/**
 * Notices when a background loop of the agent dies or stalls. Effect reports nothing about a fiber that nobody joins.
 *
 * A loop is a fiber that the start of the agent leaves running. It is not started again: its state may be half updated,
 * and it has missed changes.
 */
import { Cause, Effect, Exit, Fiber, Layer, Schedule, type Supervisor } from "effect"

import { Health } from "../Health.ts"

type AnyFiber = Fiber.Fiber<unknown, unknown>

/** The same layer. When one of the fibers that it forks fails, the cause is logged and `Health` is told. */
export const watchLoops = <A, E, R>(layer: Layer.Layer<A, E, R>): Layer.Layer<A, E, R | Health> =>
  Layer.effectContext(
    Effect.gen(function* () {
      const health = yield* Health
      const { supervisor, takeLoops } = recordForks()
      const services = yield* Effect.withSupervisor(Layer.build(layer), supervisor)
      const report = (exit: Exit.Exit<unknown, unknown>) =>
        Exit.isSuccess(exit) || Cause.hasInterruptsOnly(exit.cause)
          ? Effect.void
          : Effect.ensuring(
              Effect.logError("a loop of the agent died", { event: "loop.died" }, exit.cause),
              health.noteDeadLoop(exit.cause)
            )
      for (const loop of takeLoops()) yield* Effect.forkScoped(Effect.flatMap(Fiber.await(loop), report))
      return services
    })
  )

/** Records each fiber's parent, until `takeLoops`. */
const recordForks = () => {
  let parents: Map<AnyFiber, AnyFiber | undefined> | undefined = new Map()
  const supervisor: Supervisor.Supervisor = {
    onStart: (fiber, parent) => void parents?.set(fiber, parent),
    onEnd: () => {},
    onBlock: () => {},
    onUnblock: () => {}
  }
  const takeLoops = (): ReadonlyArray<AnyFiber> => {
    const forks = parents ?? new Map<AnyFiber, undefined>()
    parents = undefined
    const [build] = forks.keys()
    /** A loop handles the failures of its own children, so only the children of finished parts of the start count. */
    const isPartOfStart = (fiber: AnyFiber | undefined): boolean =>
      fiber === build || (fiber?.pollUnsafe()?._tag === "Success" && isPartOfStart(forks.get(fiber)))
    return [...forks].flatMap(([fiber, parent]) => {
      const exit = fiber.pollUnsafe()
      // An error that came during the start was handled there, or the start would have failed.
      return isPartOfStart(parent) && (exit === undefined || Exit.hasDies(exit)) ? [fiber] : []
    })
  }
  return { supervisor, takeLoops }
}

/**
 * Checks that must fail in a row. They are counted, not timed, so that a process that was suspended gets time to catch
 * up.
 */
const checksMax = 6
const checkInterval = "10 seconds"

/**
 * Waits until a loop has died, or has failed `/health/live` for a minute, and says so in a clause. The daemon then
 * stops, because an agent that lacks one of its loops must not look healthy to its peers.
 */
export const awaitBreakdown = (health: Health["Service"]): Effect.Effect<string> =>
  Effect.raceFirst(
    Effect.map(health.deadLoop, (cause) => `a loop died: ${String(Cause.squash(cause))}`),
    Effect.map(awaitStall(health), (names) => `no progress for a minute in ${names.join(", ")}`)
  )

const awaitStall = Effect.fnUntraced(function* ({ liveness }: Health["Service"]) {
  let failed = 0
  return yield* liveness.pipe(
    Effect.map((checks) => checks.flatMap(({ name, ok }) => (ok || !name.startsWith("loop.") ? [] : [name]))),
    Effect.tap((names) => Effect.sync(() => (failed = names.length === 0 ? 0 : failed + 1))),
    Effect.repeat({ schedule: Schedule.spaced(checkInterval), until: () => failed > checksMax })
  )
})
