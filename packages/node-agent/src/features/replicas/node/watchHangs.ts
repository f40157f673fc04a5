/**
 * Finds this node's replicas that hang, and restarts them for the coordinator. One that hangs again without having
 * responded counts as broken.
 */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect } from "effect"

import type { Settings } from "../config.ts"
import { isSame, keyOf, type Named } from "../model/core/Named.ts"
import type { CheckedHost, Listed } from "./checkedHost.ts"
import { afterPoll, isHung, type Liveness } from "./core/hangs.ts"

export const watchHangs = (
  { host, settings }: { readonly host: CheckedHost; readonly settings: Settings },
  listed: () => Listed,
  responds: (replica: Named) => boolean
) => {
  let seen = new Map<string, Liveness>()
  let polledAt = 0
  const hangOf = (replica: Listed[number]): Liveness | undefined => {
    const { process } = replica
    const liveness = seen.get(keyOf(replica))
    if (process === undefined || liveness === undefined || responds(replica)) return undefined
    const { giveUpAfter, replaceAfter } = settings()
    const limits = {
      giveUpMillis: Duration.toMillis(giveUpAfter),
      replaceMillis: Duration.toMillis(replaceAfter)
    }
    return isHung(liveness, process, { ...limits, now: polledAt }) ? liveness : undefined
  }
  return {
    poll: Effect.map(monotonicMillis, (now) => {
      const next = new Map<string, Liveness>()
      for (const one of listed()) {
        const before = seen.get(keyOf(one))
        const after = one.process === undefined ? before : afterPoll(before, one.process, responds(one), now)
        if (after !== undefined) next.set(keyOf(one), after)
      }
      ;[seen, polledAt] = [next, now]
    }),
    /** The fields to add to the replica's report. */
    reported: (replica: Listed[number]) => {
      const hang = hangOf(replica)
      if (hang === undefined) return replica.process && { isHung: false }
      const problem = "it does not respond, and a restart has not helped"
      return { isHung: true, ...(hang.wasRestarted && { isBroken: true, problem }) }
    },
    /** Does nothing if the request is late or doubled. A restart that fails counts as one that has not helped. */
    restart: Effect.fnUntraced(function* (named: Named) {
      const replica = listed().find(isSame(named))
      const hang = replica && hangOf(replica)
      if (replica === undefined || hang === undefined || hang.wasRestarted) return
      seen.set(keyOf(replica), { ...hang, unresponsiveSince: yield* monotonicMillis, wasRestarted: true })
      yield* host.restart?.(replica) ?? Effect.void
    })
  }
}
