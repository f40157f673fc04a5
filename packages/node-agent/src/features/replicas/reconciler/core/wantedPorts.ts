/**
 * Decides what becomes of this node's ports; `servePorts.ts` explains the rules. Times are in ms of the monotonic
 * clock.
 */
import type { GroupPort } from "@coterie/rebalancer"

import { isOnlyVoter } from "../../model/core/identity.ts"
import { type Ends, hasBeenReady } from "../../model/core/lifecycle/endedIds.ts"
import { knowledgeOf, mayServe } from "../../model/core/lifecycle/mayServe.ts"
import type { ReportedReplica } from "../../model/core/lifecycle/ReplicaState.ts"
import type { Marks } from "../../model/core/marks.ts"
import { isSame, keyOf, type Named } from "../../model/core/Named.ts"
import {
  type ClientRules,
  healthOf,
  isMajorityDamaged,
  type Observation,
  takesClients
} from "../../model/core/replicaHealth.ts"
import type { MembershipRecord } from "../../model/records.ts"
import type { ReplicaHealth } from "../../model/responses.ts"
import type { GroupReport } from "../../state/core/ClusterState.ts"
import { type HeardReport, isBlind } from "../../state/core/platformReading.ts"

interface Serving extends Omit<GroupPort, "action"> {
  readonly voters: ReadonlyArray<string> | undefined
}

type ReplicasOf = (group: string) => ReadonlyArray<ReportedReplica>

/** The node's replicas that may serve. Undefined until its host has listed them. */
export const servingReplicas = (
  own: HeardReport,
  ends: Ends,
  replicasOf: ReplicasOf
): ReadonlyArray<Serving> | undefined =>
  isBlind(own) ? undefined : [...own.groupReports.values()].flatMap((one) => servingIn(one, ends, replicasOf))

/**
 * The host knows sooner than the report whether a replica is running. While one is rebuilt on its own node, the other
 * one serves.
 */
const servingIn = ({ replicas }: GroupReport, ends: Ends, replicasOf: ReplicasOf) => {
  const peers = replicas.flatMap(({ group, record, spec }) =>
    record !== undefined && servesAlone(record) ? replicasOf(group).filter((one) => one.spec?.id === spec?.id) : []
  )
  const known = knowledgeOf([...replicas, ...peers], ends)
  return replicas
    .filter((replica) => mayServe({ ...replica, isRunning: true }, known))
    .toSorted((one, other) => Number(other.isRunning) - Number(one.isRunning))
    .flatMap(({ group, name, record }) =>
      record?.port === undefined ? [] : { group, name, port: record.port, voters: known.identity?.voters }
    )
    .slice(0, 1)
}

export const servesAlone = (record: MembershipRecord): boolean =>
  hasBeenReady({ record }) && isOnlyVoter(record.name, record.identity?.voters)

/** Until when a port is closed on request, by the key of its replica. */
export interface Closures {
  readonly leavingUntil: Map<string, number>
  readonly busyUntil: Map<string, number>
}

export type Ready = Named & Pick<GroupPort, "lacksLeader">

interface NodeState {
  /** By the key of the replica. */
  readonly observed: ReadonlyMap<string, Named & Observation>
  readonly marks: Marks
  /** The replicas that `mayOpen` has just accepted. */
  readonly ready: ReadonlyArray<Ready>
  readonly now: number
}

/** It also drops the removals that have timed out from `leavingUntil`. */
export const wantedPorts = (
  serving: ReadonlyArray<Serving>,
  { busyUntil, leavingUntil }: Closures,
  { marks, now, observed, ready }: NodeState
): ReadonlyArray<GroupPort> => {
  for (const [key, until] of leavingUntil) if (now >= until) leavingUntil.delete(key)
  return serving.map(({ voters, ...port }) => {
    const key = keyOf(port)
    const replica = observed.get(keyOf(port))
    const accepted = ready.find(isSame(port))
    return Object.assign(
      port,
      accepted?.lacksLeader === true && { lacksLeader: true },
      portAction({
        health: healthOf(replica ?? { ...port, isRunning: false }, marks),
        isMajorityDamaged: isMajorityDamaged(port.group, voters, marks),
        isLeaving: leavingUntil.has(key),
        busyMillis: (busyUntil.get(key) ?? now) - now,
        isReady: accepted !== undefined
      })
    )
  })
}

interface PortFacts extends ClientRules {
  readonly health: ReplicaHealth
  /** The coordinator is about to remove the replica. */
  readonly isLeaving: boolean
  /** For how much longer it may be defragmenting. */
  readonly busyMillis: number
  /** The port is closed, and the replica has just shown that it can serve. */
  readonly isReady: boolean
}

/**
 * The agent keeps renewing a closure for a state that passes, so that a dead agent leaves no port closed. This outlasts
 * its restart.
 */
const renewedMillis = 20_000

/** Decides whether one group's port is open on this node. */
export const portAction = (facts: PortFacts): Pick<GroupPort, "action" | "reopenAfterMillis"> => {
  const { busyMillis, health, isLeaving, isReady } = facts
  if (isLeaving) return { action: "drain" }
  if (health.state === "isolated") return { action: "drain", reopenAfterMillis: renewedMillis }
  // The forwarder follows the process itself, and knows of its end and its return before the next poll does.
  if (health.state !== "down" && !takesClients(health, facts)) return { action: "drain" }
  if (busyMillis > 0) return { action: "drain", reopenAfterMillis: busyMillis }
  return { action: isReady ? "open" : "keep" }
}

const startMillis = 15_000

/** `said` is the replica's response when it was asked for its leader. */
export const mayOpen = (said: "leader" | "none" | "refused" | undefined, waitedMillis: number): boolean =>
  said === "leader" || (waitedMillis > startMillis && said !== "none")

/** One pass over the ports. Its inputs are immutable values, which are compared by identity. */
export interface Pass {
  readonly inputs: ReadonlyArray<unknown>
  readonly atMillis: number
}

const steadyMillis = 3000

export const repeats = (last: Pass, { atMillis, inputs }: Pass): boolean =>
  atMillis - last.atMillis < steadyMillis && inputs.every((input, index) => input === last.inputs[index])
