/**
 * The primaries of an engine that chooses their successors by rank, as Sentinel does. The engine needs only `inspect`
 * and `handOver`.
 */
import type { EngineReading, ReplicaGroup } from "@coterie/election"
import { fewOf, shellLine, shellWord } from "@coterie/election/rules"
import { Membership, monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Schedule } from "effect"

import { NotThere } from "../../../api/problems.ts"
import { serverLabel } from "../../../core/labels.ts"
import { failedLabel, hasFailure, withFailure } from "../../../engines/core/failedHandOvers.ts"
import type {
  EnginePrimaries,
  PrimariesHost,
  PrimariesReading,
  PrimaryGroup,
  WantedFailover
} from "../../../engines/EnginePrimaries.ts"
import type { Move } from "../../../engines/HandOver.ts"
import { noteFailedHandOver } from "../../../engines/noteFailedHandOver.ts"
import { setLabel } from "../../../peers/memberLabels.ts"
import type { OpenEngine } from "../../../runtime/engines/OpenEngines.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { Workloads } from "../../drain/Workloads.ts"
import { Groups } from "../../groups/Groups.ts"
import { isCalled } from "../byHand.ts"
import { explainPrimary, objectionTo, preferenceIn, rolesIn, successorsIn } from "./core/preferences.ts"
import { type LeaderWatch, primariesIn, watchLeaders } from "./watchLeaders.ts"

/** Runs until the scope closes. */
export const primariesByRank = Effect.fnUntraced(function* (engine: OpenEngine, host: PrimariesHost) {
  const { history } = yield* Groups
  const watch = yield* watchLeaders(engine.name, host)
  const handOvers = yield* makeHandOvers(host.session, watch)

  const wantedIn = Effect.fnUntraced(function* (reading: EngineReading, group: ReplicaGroup) {
    const preference = preferenceIn(group)
    if (preference === undefined) return []
    const { reason, to } = preference
    const command = shellLine(["coterie", "leader", group.name, "--transfer", to])
    const veto = (yield* handOvers.hasFailed(group))
      ? `a handover paused writes and failed, so the agents don't try again; fix the cause, and run ${command}`
      : undefined
    const obstacle = Effect.zipWith(monotonicMillis, history.all, (now, changes) =>
      objectionTo(preference, {
        reading,
        history: changes,
        currentFor: (member) => now - watch.currentSince(member),
        cooldownMillis: Duration.toMillis(host.settings().cooldown)
      })
    )
    return [{ group: groupOf(reading, group), to, reason, command, veto, obstacle } satisfies WantedFailover]
  })
  const groupOf = (reading: EngineReading, group: ReplicaGroup): PrimaryGroup => ({
    ...rolesIn(reading, group),
    successor: () => successorsIn(group)[0]?.member,
    check: (to) => handOvers.check({ reading, group, to }),
    failOver: (to, options) => handOvers.run({ reading, group, to, ...options })
  })
  const readingOf = (reading: EngineReading): PrimariesReading => {
    const groups = primariesIn(reading).map((group) => groupOf(reading, group))
    return {
      groups,
      groupNamed: (name) => groupNamed(groups, name),
      wanted: Effect.suspend(() => Effect.forEach(primariesIn(reading), (group) => wantedIn(reading, group))).pipe(
        Effect.map((all) => all.flat())
      ),
      explain: (pending) =>
        Effect.succeed(new Map(groups.map((group) => [group.name, [explainPrimary(group, pending)]])))
    }
  }
  const latest = () => readingOf(watch.latest())

  yield* (yield* Status).logAtStart({ backend: engine.kind })
  yield* Effect.forkScoped(publishOwnServer(engine))
  yield* registerPrimaries(latest)
  const primaries: EnginePrimaries = {
    choosesSuccessor: true,
    fresh: Effect.map(watch.fresh, readingOf),
    latest
  }
  return primaries
})

const groupNamed = (groups: ReadonlyArray<PrimaryGroup>, name: string) => {
  const group = groups.find((one) => one.name === name)
  const detail = `there is no group ${name}; known: ${fewOf(groups.map((one) => one.name)) || "none"}`
  return group === undefined ? Effect.fail(new NotThere({ detail })) : Effect.succeed(group)
}

/** A drain moves no primary, and says so. */
const registerPrimaries = (latest: () => PrimariesReading) =>
  Workloads.use((workloads) =>
    workloads.register({
      kind: "primary",
      on: (node) =>
        Effect.sync(() =>
          latest()
            .groups.filter(({ primary }) => isCalled(primary, node))
            .map(({ name }) => ({
              kind: "primary",
              name,
              stays: `move it with coterie leader ${shellWord(name)} --transfer NODE`
            }))
        )
    })
  )

/** Tells the other agents which server this agent belongs to, as soon as that is known. */
const publishOwnServer = Effect.fnUntraced(
  function* ({ session }: OpenEngine) {
    const self = (yield* session().nodes ?? Effect.undefined)?.self
    if (self === undefined) return yield* Effect.fail("unknown")
    yield* setLabel(yield* Membership, serverLabel, self.slice(0, 256))
  },
  Effect.retry(Schedule.spaced("10 seconds"))
)

/** Fails over through the `handOver` of an engine's session, and shares the handovers that failed with the other agents. */
export const makeHandOvers = Effect.fnUntraced(function* (session: PrimariesHost["session"], watch: LeaderWatch) {
  const membership = yield* Membership
  /** A local copy of the label, because the agent's tags may leave no room for it. */
  let failed: string | undefined

  const run = Effect.fnUntraced(function* (move: Move) {
    const { group } = move
    const warnings: Array<string> = []
    const warn = (sentence: string) => Effect.map(Effect.logWarning(sentence), () => void warnings.push(sentence))
    const handOver = session().handOver?.run({ ...move, warn }) ?? Effect.die("the session has no handOver")
    const leader = yield* Effect.tapError(handOver, ({ detail, kind }) => {
      if (kind !== "unknown") return Effect.void
      failed = withFailure(failed, group)
      return noteFailedHandOver(membership, group, detail)
    })
    yield* watch.refresh
    const term = primariesIn(watch.latest()).find(({ name }) => name === group.name)?.term
    return { leader, term, note: warnings.length === 0 ? undefined : warnings.join("; ") }
  })

  return {
    run,
    check: (move: Move) => session().handOver?.check?.(move) ?? Effect.succeed([]),
    /** Whether any agent has paused the group's current primary for a handover that failed. */
    hasFailed: (group: ReplicaGroup) =>
      Effect.map(membership.members, (members) =>
        [failed, ...members.map(({ metadata }) => metadata[failedLabel])].some((label) => hasFailure(label, group))
      )
  }
})
