/** Where leaders are wanted: as a balancer spreads them, and as operators keep them, who come first. */
import type { LeaderLocality } from "@coterie/locality"
import type { Overrides } from "@coterie/rebalancer"
import { Duration, Effect, Stream } from "effect"

import { pinnedLeaders, type Pin, pinnedReplica } from "../../drain/core/pins.ts"

/** Replicas by group. */
type Wanted = ReadonlyMap<string, string>

/** Tells locality where leaders are wanted. */
export interface WantedLeaders {
  /**
   * What the balancer wants, in place of what it wanted before; a write may cost `maxDetour` more there than at the
   * group's best place.
   */
  plan(wanted: Wanted, maxDetour: Duration.Input): Effect.Effect<void>
}

/** Passes both on until the scope closes. */
export const makeWantedLeaders = Effect.fnUntraced(function* (
  locality: LeaderLocality["Service"],
  decisions: Overrides["Service"] | undefined
) {
  let planned: Wanted = new Map()
  let kept: Wanted = new Map()
  let detour: Duration.Input = Duration.zero
  const tell = Effect.suspend(() => locality.wantLeaders(new Map([...planned, ...kept]), detour, new Set(kept.keys())))
  if (decisions !== undefined) {
    let pins: ReadonlyArray<Pin> = []
    const followPins = Effect.flatMap(locality.latest, (latest) => {
      const before = kept
      kept = pinnedLeaders(pins, latest.keys())
      return kept.size === 0 && before.size === 0 ? Effect.void : tell
    })
    yield* decisions.changes.pipe(
      Stream.runForEach((decided) => {
        pins = decided.pins
        return followPins
      }),
      Effect.forkScoped
    )
    // A pin does not spell out a long name, so it takes effect once its group has been evaluated.
    yield* locality.decisions.pipe(
      Stream.filter(({ group }) => !kept.has(group) && pinnedReplica(pins, group) !== undefined),
      Stream.runForEach(() => followPins),
      Effect.forkScoped
    )
  }
  return {
    plan: (wanted, maxDetour) =>
      Effect.suspend(() => {
        planned = wanted
        detour = maxDetour
        return tell
      })
  } satisfies WantedLeaders
})
