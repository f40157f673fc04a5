/** Reads the groups of the engine from the node beside this agent. */
import type { ConsensusError, ConsensusGroups, GroupStatus } from "@coterie/election"
import { Duration, Effect, identity, Result } from "effect"

import { groupPhrase } from "../../core/groupPhrase.ts"
import type { EngineProblem } from "../EngineSession.ts"
import { onRunningTime } from "../runningTime.ts"

/** How long the local engine node may take to report one group. */
export const engineTimeout = Duration.seconds(2)
/** How long it may take to list its groups; several engines have 3 s, so that a hung one hides no other. */
export const listTimeout = Duration.millis(3200)
/** Groups that are read at a time. */
const engineConcurrency = 16

/** One group, and what the engine said about it. */
interface GroupReading {
  readonly group: string
  readonly status: Result.Result<GroupStatus, EngineProblem>
}

/** Every group. Fails when the engine does not list them. */
export const readGroups = (
  groups: ConsensusGroups["Service"]
): Effect.Effect<ReadonlyArray<GroupReading>, EngineProblem> =>
  (groups.statuses ?? Effect.map(groups.list, unread)).pipe(
    Effect.mapError(problemOf),
    Effect.timeoutOrElse({
      duration: listTimeout,
      orElse: () =>
        Effect.fail<EngineProblem>({
          kind: "TimedOut",
          detail: `the engine did not list its groups within ${Duration.format(listTimeout)}`
        })
    }),
    // Many groups can stall the agent. If that made them time out, it would inspect them, and so stall again.
    Effect.flatMap((statuses) =>
      Effect.forEach(
        statuses,
        ([group, status]): Effect.Effect<GroupReading> =>
          status === undefined
            ? Effect.map(Effect.result(readGroup(groups, group)), (read) => ({ group, status: read }))
            : Effect.succeed({ group, status: Result.succeed(status) }),
        { concurrency: engineConcurrency }
      ).pipe(statuses.size > engineConcurrency ? onRunningTime : identity)
    )
  )

const unread = (groups: ReadonlyArray<string>): ReadonlyMap<string, GroupStatus | undefined> =>
  new Map(groups.map((group) => [group, undefined]))

/** What the engine's last list of groups leaves out, in one clause; undefined if the list is complete. */
export const unlistedGroups = (groups: ConsensusGroups["Service"]): Effect.Effect<string | undefined> =>
  Effect.map(groups.skipped ?? Effect.succeed([]), (records) => {
    const record = records.find(({ hidesGroups }) => hidesGroups === true)
    return record && `discovery skips ${record.path}: ${record.detail}`
  })

/** Asks the engine node about one group now. */
export const readGroup = (
  groups: ConsensusGroups["Service"],
  group: string
): Effect.Effect<GroupStatus, EngineProblem> =>
  groups.status(group).pipe(
    Effect.mapError(problemOf),
    Effect.timeoutOrElse({
      duration: engineTimeout,
      orElse: () =>
        Effect.fail<EngineProblem>({
          kind: "TimedOut",
          detail: `the engine did not report ${groupPhrase(group, "its state")} within ${Duration.format(engineTimeout)}`
        })
    })
  )

/**
 * The replicas that the group's `reachability` calls unreachable, each with the reason. A driver with `inspect` is not
 * asked: its reading tells that, and more.
 */
export const unreachableReplicas = (
  groups: ConsensusGroups["Service"],
  group: string
): Effect.Effect<ReadonlyMap<string, string>> =>
  groups.inspect !== undefined
    ? Effect.succeed(new Map())
    : groups.reachability(group).pipe(
        Effect.timeout(engineTimeout),
        Effect.map((all) =>
          [...all].flatMap(([id, { detail = "the engine does not reach it", reachable }]) =>
            reachable ? [] : [[id, detail] as const]
          )
        ),
        Effect.orElseSucceed(() => []),
        Effect.map((entries) => new Map(entries))
      )

/** A driver's failure, with the name of its operation. */
export const problemOf = ({ message, reason }: ConsensusError): EngineProblem => ({
  kind: reason._tag,
  detail: message
})
