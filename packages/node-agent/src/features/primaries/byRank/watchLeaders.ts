/** Follows the groups of an engine that fails over by itself. */
import type { EngineReading, ReplicaGroup } from "@coterie/election"
import { Membership, monotonicMillis } from "@coterie/membership"
import { Effect, Schedule } from "effect"

import { EngineUnavailable } from "../../../api/problems.ts"
import { withAgents } from "../../../engines/core/agentsBeside.ts"
import { EngineHealth } from "../../../engines/EngineHealth.ts"
import type { PrimariesHost } from "../../../engines/EnginePrimaries.ts"
import { usualInspectTimeout } from "../../../engines/EngineSession.ts"

export type LeaderWatch = Effect.Success<ReturnType<typeof watchLeaders>>

/** The groups that have a primary. */
export const primariesIn = ({ groups }: EngineReading): ReadonlyArray<ReplicaGroup> =>
  groups.filter(({ rule }) => rule === "promotion")

/**
 * Runs until the scope closes. At rest it sends no requests: it uses the readings that `EngineHealth` has of the engine
 * `name`.
 */
export const watchLeaders = Effect.fnUntraced(function* (name: string, { record, session }: PrimariesHost) {
  const health = yield* EngineHealth
  const { members } = yield* Membership
  const known = new Map<string, ReplicaGroup>()
  let currentSince = new Map<string, number>()
  let changedAtMillis = -Infinity
  let latest: EngineReading = { members: [], groups: [], findings: [], unchecked: [] }
  const runOf = (member: string) => `${member} ${latest.members.find((one) => one.name === member)?.runId}`

  const learn = Effect.fnUntraced(function* (reading: EngineReading) {
    const now = yield* monotonicMillis
    const groups = primariesIn(reading)
    // A reading that waited for a hung member may be older than the last one.
    if (
      groups.some(({ name, term = Infinity }) => term < (known.get(name)?.term ?? 0) && now - changedAtMillis < 30_000)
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
      const { leader: to, term } = group
      if (to !== undefined) yield* record([{ group: group.name, from: before.leader, to, term, fromTerm: before.term }])
    }
  })
  const follow = Effect.flatMap(health.inspect({ maxAge: "any" }), (reports) =>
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
    refresh: Effect.andThen(health.inspect({ maxAge: "now" }), follow),
    latest: () => latest,
    /** Since when the replica has been in sync without a restart, in monotonic ms. */
    currentSince: (member: string) => currentSince.get(runOf(member)) ?? Infinity
  }
})
