/** Where leaders are wanted: as a balancer spreads them, and as operators keep them, who come first. */
import type { LeaderLocality } from "@coterie/locality"
import type { Decisions } from "@coterie/rebalancer"
import { Duration, Effect, Stream } from "effect"

import { keptLeaders } from "../../drain/core/pins.ts"

/** Replicas by group. */
type Wanted = ReadonlyMap<string, string>

/** Tells locality where leaders are wanted. */
export interface WantedLeaders {
  /** What the balancer wants, in place of what it wanted before; a write may cost `maxDetour` more there than at the group's best place. */
  plan(wanted: Wanted, maxDetour: Duration.Input): Effect.Effect<void>
}

/** Passes both on until the scope closes. */
export const makeWantedLeaders = Effect.fnUntraced(function* (
  locality: LeaderLocality["Service"] | undefined,
  decisions: Decisions["Service"] | undefined
) {
  let planned: Wanted = new Map()
  let kept: Wanted = new Map()
  let detour: Duration.Input = Duration.zero
  const tell = Effect.suspend(
    () => locality?.wantLeaders?.(new Map([...planned, ...kept]), detour, new Set(kept.keys())) ?? Effect.void
  )
  if (decisions !== undefined)
    yield* decisions.changes.pipe(
      Stream.map(({ pins }) => keptLeaders(pins)),
      Stream.runForEach((now) =>
        Effect.suspend(() => {
          if (now.size === 0 && kept.size === 0) return Effect.void
          kept = now
          return tell
        })
      ),
      Effect.forkScoped
    )
  return {
    plan: (wanted, maxDetour) =>
      Effect.suspend(() => {
        planned = wanted
        detour = maxDetour
        return tell
      })
  } satisfies WantedLeaders
})
