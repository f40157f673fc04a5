/** The engine's leadership beside this node: it leaves and stays away while the node drains, and nothing moves while operators pause. */
import type { LeaderLocality, LocalityStance } from "@coterie/locality"
import { type Duration, Effect } from "effect"

type Locality = LeaderLocality["Service"]

/** What is asked of the agent about its engine's leadership. */
export interface Evacuation {
  /** Begins to hand over what is led here, and takes nothing, until that is over; with mode `advise` nothing is handed over. */
  drain(draining: boolean): Effect.Effect<void>
  /** Moves nothing to save time; a drain goes on. */
  pause(paused: boolean): Effect.Effect<void>
}

/** Nothing happens without locality. */
export const makeEvacuation = (locality: Locality | undefined): Evacuation => {
  const asked = { draining: false, paused: false }
  const stance = (): LocalityStance => {
    if (asked.draining) return "draining"
    return asked.paused ? "paused" : "normal"
  }
  const ask = (change: Partial<typeof asked>) =>
    Effect.suspend(() => {
      const before = stance()
      Object.assign(asked, change)
      return locality === undefined || stance() === before ? Effect.void : locality.setStance(stance())
    })
  return {
    drain: (draining) =>
      Effect.andThen(
        ask({ draining }),
        draining && locality !== undefined && handsOver(locality)
          ? Effect.asVoid(Effect.forkDetach(locality.evaluateNow))
          : Effect.void
      ),
    pause: (paused) => ask({ paused })
  }
}

/** Waits until every group has been looked at again, as some may not have moved at first. */
export const finishEvacuation = (locality: Locality, timeout: Duration.Duration): Effect.Effect<void> =>
  handsOver(locality) ? Effect.asVoid(Effect.timeoutOption(locality.evaluateNow, timeout)) : Effect.void

/** Whether a drain hands leadership over; `nearestPeer` does not know of drains. */
export const handsOver = ({ options }: Locality): boolean =>
  options.mode === "act" && options.policy !== "nearestPeer"
