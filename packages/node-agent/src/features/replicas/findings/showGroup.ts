/** Builds the API's record of one group, which says what the group still lacks. */
import { Effect } from "effect"

import { noSuchGroup } from "../model/errors.ts"
import type { GroupRecord } from "../model/responses.ts"
import { idOf } from "../operations/preconditions.ts"
import { type ActiveRound, snapshotOf } from "../reconciler/GroupTools.ts"
import { responds } from "../state/core/ClusterState.ts"
import { groupPhase } from "../state/core/groupPhase.ts"
import {
  type CoordinatedGroup,
  damagedVoters,
  type GroupSnapshot,
  groupState,
  healthOfVoters,
  workingVoters
} from "../state/core/groupStatus.ts"
import { holdOf } from "../state/core/holds.ts"
import { usageOf } from "../tenants/core/limits.ts"
import { whyNotRebuilt } from "./core/healthRules.ts"
import { noTarget, obstacleOf, shownState } from "./core/overview.ts"
import { portProblem } from "./core/portRules.ts"
import { foundingProblem } from "./core/registryRules.ts"

/** Looks at the latest reports, because the last round may be older than the request that has created the group. */
export const showGroup = Effect.fnUntraced(function* (group: string, round: ActiveRound) {
  const { status, cluster } = yield* snapshotOf(group, round.tools)
  const { registered, wanted = 0 } = status
  const phase = groupPhase(status, cluster)
  if (phase === "Unmanaged") return yield* noSuchGroup(group)
  const isBuilding = phase === "Bootstrapping" || phase === "Recovering"
  const hold = holdOf(status)
  const isWhole = !isBuilding && hold === undefined && hasAllVoters(status)
  const health = healthOfVoters({ cluster, status })
  const down = (health ?? []).flatMap(({ node }) =>
    node === undefined || responds(cluster.nodes.get(node)) ? [] : node
  )
  const { obstacle, step } = progressOf(status, isBuilding)
  const stalled = foundingProblem(status, { ...round, cluster: { ...round.cluster, ...cluster } })
  return {
    group,
    id: idOf(status),
    state: registered?.founding === undefined ? "ready" : "founding",
    condition: shownState(status),
    replicas: wanted,
    profile: registered?.profile,
    port: registered?.port,
    ...usageOf(status),
    ...registered?.tenancy,
    voters: workingVoters(status),
    isWhole,
    hasQuorum: groupState(status) !== "unavailable",
    health,
    isHeldBack: hold === undefined ? undefined : true,
    downNodes: down.length === 0 ? undefined : down,
    isRecovering: phase === "Recovering" ? true : undefined,
    recoveryFailure: recoveryFailureOf({ cluster, status }),
    step: isWhole ? undefined : step,
    problem: stalled ?? hold ?? problemOf(status, obstacle, round),
    hasStalled: stalled !== undefined
  } satisfies GroupRecord
})

const problemOf = (status: CoordinatedGroup, obstacle: string | undefined, round: ActiveRound) =>
  whyNotRebuilt(status, round) ??
  (round.plan.stranded.has(status.group) ? whyStranded(round) : obstacle) ??
  portProblem(status, round)

/** An attempt whose id the registry has was a creation, or has taken effect after all. */
const recoveryFailureOf = ({ cluster, status }: GroupSnapshot): string | undefined => {
  const attempt = cluster.bootstraps?.get(status.group)
  return attempt?.id === status.registered?.id ? undefined : attempt?.failure
}

/** Quotes one failing node as a hint: a wrong profile or certificate fails in the same way on all of them. */
const whyStranded = ({ cluster }: ActiveRound): string => {
  const failing = [...cluster.nodes.values()].find(({ problem }) => problem !== undefined)
  return failing === undefined ? noTarget : `${noTarget}; on ${failing.id}, ${failing.problem}`
}

const progressOf = (
  status: CoordinatedGroup,
  isBuilding: boolean
): { step?: string | undefined; obstacle?: string | undefined } => {
  const hasVoters = workingVoters(status) > 0
  if (isBuilding || (!hasVoters && status.registered?.founding !== undefined))
    return { step: "starting its first replica" }
  return { step: hasVoters ? status.progress?.summary : undefined, obstacle: obstacleOf(status) }
}

const hasAllVoters = (status: CoordinatedGroup): boolean =>
  status.registered?.founding === undefined &&
  groupState(status) !== "unavailable" &&
  workingVoters(status) === status.wanted &&
  status.voters.length === status.wanted &&
  damagedVoters(status).length === 0 &&
  status.voters.every(({ name }) => isServed(name, status))

/** Clients get an address only once its node has the record. */
const isServed = (voter: string, { registered, identity, replicas }: CoordinatedGroup): boolean =>
  registered === undefined ||
  (identity?.voters.includes(voter) === true &&
    replicas.some(
      ({ name, record }) => name === voter && record?.identity?.epoch === identity.epoch && record.wanted !== undefined
    ))
