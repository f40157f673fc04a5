/** A voter records that it has voted under the configured list: rule 6 of `@coterie/election/internal/core/voterList`. */
import { Election } from "@coterie/election"
import { Effect, Layer, Schedule } from "effect"

import type { KeptAgents } from "../../peers/agents/keepList.ts"

/** Watches the election until this agent has lent its vote to a leader, or uses a stored list. */
export const markFounder = (agents: KeptAgents): Layer.Layer<never, never, Election> =>
  Layer.effectDiscard(
    Effect.gen(function* () {
      const { explain, self } = yield* Election
      // Its own bid does not count: a voter with an empty directory may bid before it hears of a stored list.
      const look = Effect.flatMap(explain, ({ members }) =>
        mayBecomeFounder(agents) && members.some(({ grants, id }) => id === self && grants === true)
          ? agents.becomeFounder
          : Effect.void
      )
      yield* look.pipe(
        Effect.tapError(({ message }) => Effect.logWarning(message)),
        Effect.retry(Schedule.spaced("1 minute")),
        Effect.repeat({ while: () => mayBecomeFounder(agents), schedule: Schedule.spaced("200 millis") }),
        Effect.forkScoped
      )
    })
  )

const mayBecomeFounder = (agents: KeptAgents): boolean =>
  agents.current().votes && agents.current().list.version === 0 && !agents.isFounder()
