/** When the daemon gives up: an agent that lacks one of its loops must not look like a whole one to its peers. */
import { Cause, Effect, Schedule } from "effect"

import type { Health } from "../Health.ts"

/**
 * Checks that must fail in a row. They are counted, not timed, so that a process that was suspended gets time to catch
 * up.
 */
const checksMax = 6
const checkInterval = "10 seconds"

/** Waits until a loop has died, or has failed `/health/live` for a minute, and says so in a clause. */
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
