/** Records the failovers that an engine sees in the history and the events, each with its cause. */
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import type { SeenFailover } from "../../engines/EnginePrimaries.ts"
import { EventLog } from "../../runtime/events/EventLog.ts"
import { causeOf, explainCause } from "../groups/core/leaderChanges.ts"
import { Groups } from "../groups/Groups.ts"
import type { HandOver, LeaderChange } from "../groups/history/LeaderChange.ts"

/** `noun` is what the engine calls a group. `recordedAtMillis` is the monotonic time of the last failover. */
export const makeRecorder = Effect.fnUntraced(function* (noun: string) {
  const { history, observer } = yield* Groups
  const events = yield* EventLog
  let recordedAtMillis = -Infinity
  const record = Effect.fnUntraced(function* (failovers: ReadonlyArray<SeenFailover>) {
    if (failovers.length === 0) return
    recordedAtMillis = yield* monotonicMillis
    const [known, asked] = yield* Effect.all([history.all, observer.handOvers], { concurrency: 2 })
    for (const seen of failovers) {
      const change = changeOf(seen, known, asked)
      yield* history.record([change])
      const instead = change.from === undefined ? "" : ` in place of ${change.from}`
      const reason = `${change.to} is the primary of ${noun} ${change.group}${instead}: ${explainCause(change)}`
      yield* events.record({ _tag: "notice", notice: "StoreLeader", reason })
    }
  })
  return { record, recordedAtMillis: () => recordedAtMillis }
})

/** If another agent has recorded the failover already, its record wins, so that the history shows the failover once. */
const changeOf = (
  seen: SeenFailover,
  known: ReadonlyArray<LeaderChange>,
  asked: ReadonlyArray<HandOver>
): LeaderChange => {
  const { from, isSameAs, to } = seen
  const {
    cause = isSameAs === undefined ? causeOf(seen, asked) : asked.findLast(isSameAs)?.cause,
    group = seen.group,
    term = seen.term
  } = known.findLast(isSameAs ?? ((other) => other.group === seen.group && other.term === seen.term)) ?? {}
  return {
    group,
    to,
    ...(from !== undefined && { from }),
    ...(term !== undefined && { term }),
    ...(cause && { cause })
  }
}
