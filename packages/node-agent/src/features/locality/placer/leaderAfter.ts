/** What the agents will do about a transfer by hand: they move leadership on when another place is better. */
import { type LeaderLocality, matrixLimits, quorumLatency, staticPreference, unguarded } from "@coterie/locality"
import { Duration, Effect } from "effect"

/** Nothing but the place itself is judged; the waits come on top. */
const impatience = { persistenceRounds: 1, persistenceMillis: 0, settleMillis: 0, cooldownMillis: 0 } as const

/** `nearestPeer` knows too little about the next leader. */
const policies = { quorumLatency, staticPreference, nearestPeer: undefined } as const

/**
 * Who takes over from `leader` and after how many ms, at the earliest; undefined when it may stay, or when that is not
 * known here.
 */
export const leaderAfter = Effect.fnUntraced(function* (
  { options, views }: LeaderLocality["Service"],
  group: string,
  leader: string
) {
  const decide = policies[options.policy]
  const view = (yield* views).get(group)
  if (options.mode !== "act" || decide === undefined || view === undefined) return undefined
  const then = { ...view, self: leader, leader, assigned: undefined, agentRestMillis: 0 }
  const [, verdict] = decide(unguarded, then, { ...matrixLimits(options), ...impatience })
  return verdict._tag === "Transfer"
    ? {
        leader: verdict.target,
        inMs: Duration.toMillis(Duration.max(options.settle, options.persistence))
      }
    : undefined
})
