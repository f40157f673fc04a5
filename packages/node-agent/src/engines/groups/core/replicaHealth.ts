/** Which replicas answer, according to the agents beside them, or otherwise to a probe. */
import type { EngineProblem } from "../../EngineSession.ts"
import type { GroupObservation } from "../GroupObservation.ts"

/** What one node shows of the groups, and why it does not list them. */
interface NodeObservation {
  readonly groups: ReadonlyArray<GroupObservation>
  readonly trouble?: EngineProblem
}

/** A replica as the engine names it. */
export interface ReplicaName {
  readonly id: string
  readonly address: string
}

/** Whether a replica answers, and if not, why. */
export interface ReplicaHealth {
  readonly answers: boolean
  readonly detail?: string
  readonly isTimeout?: boolean
}

/** The health of a replica whose request has failed. */
export const failedWith = ({ detail, kind }: EngineProblem): ReplicaHealth => ({
  answers: false,
  detail,
  isTimeout: kind === "TimedOut"
})

/** By `replicaKey`; a replica that is not in it may answer or not. */
export type Healths = ReadonlyMap<string, ReplicaHealth>

/** Groups on the same nodes share their replicas; another engine may use the same ids, at other addresses. */
export const replicaKey = ({ address, id }: ReplicaName): string => `${id}\0${address}`

/** The replica that made this observation. */
export const ownReplica = ({
  nonVoters,
  self,
  voters
}: Pick<GroupObservation, "nonVoters" | "self" | "voters">): ReplicaName | undefined =>
  [...voters, ...nonVoters].find(({ id }) => id === self)

/** Whether the agent failed to read its engine, or one of its groups. */
export const hasProblem = ({ groups, trouble }: NodeObservation): boolean =>
  trouble !== undefined || groups.some((group) => group.trouble !== undefined)

/**
 * The health of the replicas beside the agents. A replica that shows any group is up. One that rejects the credentials
 * may be up for others.
 */
export const healthsIn = (observations: ReadonlyArray<NodeObservation>): Healths => {
  const healths = new Map<string, ReplicaHealth>()
  for (const observation of observations.flatMap(({ groups }) => groups)) {
    const replica = ownReplica(observation)
    if (replica === undefined || observation.trouble?.kind === "Unauthorized") continue
    const key = replicaKey(replica)
    if (observation.trouble === undefined || observation.awake === true) healths.set(key, { answers: true })
    else if (!healths.has(key)) healths.set(key, failedWith(observation.trouble))
  }
  return healths
}
