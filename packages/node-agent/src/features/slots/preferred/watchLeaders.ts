/** Follows the groups of an engine that fails over by itself, and records each change of primary in the history and the events. */
import type { EngineReading, ReplicaGroup } from "@coterie/election"
import { Membership, monotonicMillis } from "@coterie/membership"
import { Effect, Schedule } from "effect"

import { EngineUnavailable } from "../../../api/problems.ts"
import { withAgents } from "../../../runtime/engines/core/agentsBeside.ts"
import { EngineHealth } from "../../../runtime/engines/EngineHealth.ts"
import { usualInspectTimeout } from "../../../runtime/engines/EngineSession.ts"
import type { OpenEngine } from "../../../runtime/engines/OpenEngines.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import { causeOf, leaderNews } from "../../groups/core/leaderChanges.ts"
import { Groups } from "../../groups/Groups.ts"

/** The readings of one engine. */
export type LeaderWatch = Effect.Success<ReturnType<typeof watchLeaders>>

/** The groups that have a primary. */
export const primariesIn = ({ groups }: EngineReading): ReadonlyArray<ReplicaGroup> =>
  groups.filter(({ rule }) => rule === "promotion")

/** Runs until the scope closes. At rest it asks nobody: it uses the readings of the engine's health. */
export const watchLeaders = Effect.fnUntraced(function* ({ name, session }: OpenEngine) {
  const [health, { members }, record] = [yield* EngineHealth, yield* Membership, yield* recorder]
  const known = new Map<string, ReplicaGroup>()
  let currentSince = new Map<string, number>()
  let changedAtMillis = -Infinity
  let latest: EngineReading = { members: [], groups: [], findings: [], unchecked: [] }
  const runOf = (member: string) => `${member} ${latest.members.find((one) => one.name === member)?.runId}`

  const learn = Effect.fnUntraced(function* (reading: EngineReading) {
    const [now, groups] = [yield* monotonicMillis, primariesIn(reading)]
    // A reading that waited for a hung member may be older than the last one.
    if (
      groups.some(
        ({ name, term = Infinity }) => term < (known.get(name)?.term ?? 0) && now - changedAtMillis < 30_000
      )
    )
      return
    latest = reading
    const runs = groups.flatMap(({ copies }) => copies.filter(({ state }) => state === "current"))
    currentSince = new Map(runs.map(({ member }) => [runOf(member), currentSince.get(runOf(member)) ?? now]))
    for (const group of groups) {
      const before = known.get(group.name)
      known.set(group.name, group)
      if (before === undefined || before.leader === group.leader) continue
      changedAtMillis = now
      yield* record(before, group)
    }
  })
  const follow = Effect.flatMap(health.latest, (reports) =>
    Effect.forEach(reports, (report) => (report.name === name ? learn(report.reading) : Effect.void))
  )
  yield* Effect.forkScoped(Effect.repeat(follow, Schedule.spaced("1 second")))

  const fresh = Effect.gen(function* () {
    const { inspect, inspectTimeout: timeout = usualInspectTimeout } = session()
    if (inspect === undefined) return latest
    const read = yield* Effect.mapError(
      inspect({ timeout, readsData: true }),
      ({ detail }) => new EngineUnavailable({ detail })
    )
    const reading = withAgents(read, yield* members, undefined)
    yield* learn(reading)
    return reading
  })
  return {
    /** Asks all members now, as `check` would. */
    fresh,
    /** Makes the history and the status show a change at once. */
    refresh: Effect.andThen(health.recheck, follow),
    latest: () => latest,
    changedAtMillis: () => changedAtMillis,
    /** Since when the member's copy has been current without a restart, in monotonic ms. */
    currentSince: (member: string) => currentSince.get(runOf(member)) ?? Infinity
  }
})

const recorder = Effect.gen(function* () {
  const [{ history, observer }, events] = [yield* Groups, yield* EventLog]
  return Effect.fnUntraced(function* (before: ReplicaGroup, { leader: to, name: group, term }: ReplicaGroup) {
    if (to === undefined) return
    const [known, asked] = yield* Effect.all([history.all, observer.handOvers], { concurrency: 2 })
    const cause =
      known.findLast((change) => change.group === group && change.term === term)?.cause ??
      causeOf({ group, to, term, fromTerm: before.term }, asked)
    const change = {
      group,
      to,
      ...(before.leader !== undefined && { from: before.leader }),
      ...(term !== undefined && { term }),
      ...(cause && { cause })
    }
    yield* history.record([change])
    for (const reason of leaderNews([change]))
      yield* events.record({ _tag: "notice", notice: "StoreLeader", reason })
  })
})
