/** `coterie restart` without a command: which of a platform's replicas it restarts, and how. */
import { randomUUID } from "node:crypto"

import { fewOf } from "@coterie/election/rules"
import { Duration, Effect } from "effect"
import { HttpClientError } from "effect/http"

import { ProfilesApi } from "../../../api/profiles.ts"
import { ask } from "../../../cli/client/askAgent.ts"
import { note } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import type { RestartNode, RestartProgress } from "../responses.ts"

const isMissingRoute = (error: unknown): boolean =>
  HttpClientError.isHttpClientError(error) && error.response?.status === 404

/** The outdated replicas; undefined if the agent runs no platform. It prints which nodes were not checked. */
export const askOutdated = Effect.gen(function* () {
  const report = yield* ask(ProfilesApi, ({ profiles }) =>
    Effect.catchIf(profiles.outdated(), isMissingRoute, () => Effect.undefined)
  )
  for (const { node, reason } of report?.unchecked ?? [])
    yield* note(printable(`not checked: the replicas on ${node}; ${reason}`))
  return report?.nodes.flatMap(({ node, replicas }) => replicas.map((replica) => ({ ...replica, node })))
})

type Outdated = NonNullable<Effect.Success<typeof askOutdated>>

const problemOf = ({ restartProblem, versionProblem }: Outdated[number]) => versionProblem ?? restartProblem

/** Why these replicas must not restart with the programs and files of their profiles. */
export const restartRefusal = (outdated: Outdated, names: ReadonlyArray<string>): string | undefined => {
  const unfit = outdated.filter((one) => problemOf(one) !== undefined && names.includes(one.name))
  const reasons = Array.from(
    Map.groupBy(unfit, problemOf),
    ([problem, same]) => `cannot restart ${fewOf(same.map(({ group, node }) => `${group} on ${node}`))}: ${problem}`
  )
  return reasons.length === 0 ? undefined : reasons.join("\n")
}

const commandPrefix = "profile "

/** Each run has its own, so none trusts what an earlier one has done: the profile may have changed again since. */
export const newProfileCommand = (): string => commandPrefix + randomUUID()

/** The replica at which an earlier run without a command has stopped. */
export const interruptedReplica = (unfinished: RestartProgress | undefined): string | undefined =>
  unfinished?.command?.startsWith(commandPrefix) === true ? unfinished.started?.node : undefined

/**
 * Of these replicas, the outdated ones, and those of a turn that has not ended. Those may be down, and are then not
 * outdated. If the operator has named the replicas or their nodes, all are due.
 */
export const dueReplicas = (
  replicas: ReadonlyArray<RestartNode>,
  outdated: Outdated,
  unfinished: RestartProgress | undefined,
  areNamed: boolean
): ReadonlyArray<RestartNode> => {
  const stopped = interruptedReplica(unfinished) === undefined ? undefined : unfinished
  const inTurn = stopped?.inTurn ?? []
  const left = stopped?.left ?? []
  return replicas.filter(
    ({ name }) =>
      areNamed || outdated.some((one) => one.name === name) || (left.includes(name) && inTurn.includes(name))
  )
}

/** Has each node's host restart these replicas. The turn's own limit ends the wait. */
export const restartReplicas = Effect.fnUntraced(function* (replicas: ReadonlyArray<RestartNode>) {
  for (const [id, own] of Map.groupBy(replicas, ({ name, platformNode = name }) => platformNode)) {
    const names = own.map(({ name }) => name)
    yield* ask(
      ProfilesApi,
      ({ profiles }) => profiles.restart({ params: { id }, payload: { replicas: names } }),
      Duration.days(1)
    )
  }
})
