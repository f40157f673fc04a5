/** Writes each change of the agents' leader, or of a group's leader, into the history. */
import type { Leadership } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { Effect, Stream } from "effect"

import type { ClusterView } from "../../../engines/EngineHealth.ts"
import { isDraining } from "../../../peers/memberLabels.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import { causeOf, lastLeaders, leaderChanges, leaderNews, leadersOf } from "../core/leaderChanges.ts"
import { Groups } from "../Groups.ts"

/** Writes the agents' leaders into the history, with the cause as far as it is known here. */
export const recordAgentLeaders = Effect.gen(function* () {
  const { election } = yield* AgentElection
  if (election === undefined) return
  const { handovers, history } = yield* Groups
  const membership = yield* Membership
  let from: string | undefined
  let lastTerm: number | undefined
  const record = Effect.fnUntraced(function* ({ leader: to, term }: Leadership) {
    if (to === undefined) return
    const fromTerm = lastTerm
    lastTerm = term
    if (to === from) return
    const before = (yield* membership.members).find(({ id }) => id === from)
    const cause =
      causeOf({ to, term, fromTerm }, yield* handovers.all) ??
      (before !== undefined && isDraining(before) ? { kind: "drain" } : undefined)
    yield* history.record([{ ...(from === undefined ? {} : { from }), to, term, ...(cause && { cause }) }])
    from = to
  })
  yield* Effect.forkScoped(Stream.runForEach(election.changes, record), { startImmediately: true })
})

/** A function that compares each view with the one before, and records the groups whose leader has changed. */
export const groupLeaderRecorder = Effect.gen(function* () {
  const events = yield* EventLog
  const { handovers, history } = yield* Groups
  let before = leadersOf([])
  let agentsHeard = 0
  return Effect.fnUntraced(function* ({ groups, observations }: ClusterView) {
    // An agent that has just met others learns what it missed; else all would forget when they are restarted one after the other.
    if (observations.length > agentsHeard) before = new Map([...lastLeaders(yield* history.all), ...before])
    const isFirst = agentsHeard === 0
    agentsHeard = observations.length
    // Causes cost a question to every agent, so they are looked up only for a change.
    const hasChanged = leaderChanges(before, groups, []).length > 0
    const changes = hasChanged ? leaderChanges(before, groups, yield* handovers.all) : []
    before = leadersOf(groups, before)
    yield* history.record(changes)
    // This agent cannot know the causes of changes that happened while it was down.
    if (isFirst) return
    for (const news of leaderNews(changes))
      yield* events.record({ _tag: "notice", notice: "StoreLeader", reason: news })
  })
})
