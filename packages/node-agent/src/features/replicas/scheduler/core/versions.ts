/** Decides whether the version of a node's program may join a group. A version that is not known rules nothing out. */
import { isWithin, oldestOf, seriesOf } from "../../../../core/releases.ts"
import type { ClusterState, NodeStatus } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"

export const programOf = (node: NodeStatus | undefined, profile: string | undefined) =>
  node?.programs?.find((one) => one.profile === profile)

/** A dead voter does not count, because it leaves before its successor joins. */
export const oldestVersionIn = ({ members, replicas }: CoordinatedGroup): string | undefined =>
  oldestOf(
    replicas.flatMap(({ name, version }) =>
      version !== undefined && members.some((one) => one.name === name && !one.isDead) ? version : []
    )
  )

/** Undefined if the node's program fits the group. */
export const versionMismatch = (
  node: NodeStatus | undefined,
  group: CoordinatedGroup | undefined
): string | undefined => {
  const program = programOf(node, group?.registered?.profile)
  const oldest = program && group && oldestVersionIn(group)
  return program === undefined || oldest === undefined || isWithin(oldest, program.joins)
    ? undefined
    : `version ${program.version} cannot join a group that runs ${seriesOf(oldest)}; install ${seriesOf(oldest)}`
}

/** Those of these nodes on which a group may begin, because enough of them could then join it. */
export const possibleFounders = (
  able: ReadonlyArray<string>,
  { profile, replicas }: { readonly profile: string; readonly replicas: number },
  { nodes }: ClusterState
): ReadonlyArray<string> => {
  const programs = able.map((id) => programOf(nodes.get(id), profile))
  return able.filter((_, index) => {
    const { version } = programs[index] ?? {}
    return version === undefined || programs.filter((one) => isWithin(version, one?.joins ?? {})).length >= replicas
  })
}
