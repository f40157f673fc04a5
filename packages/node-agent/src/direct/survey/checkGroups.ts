/** The groups of an engine as its nodes show them, and what another leader would gain. */
import type { EngineReading, Finding } from "@coterie/election"
import { applyRules, fewOf } from "@coterie/election/rules"

import { diagnose } from "../../engines/core/diagnose.ts"
import { unreadable } from "../../engines/core/rules/reading.ts"
import { isPartialView, votersOf } from "../../engines/core/survival.ts"
import type { EngineKind } from "../../engines/EngineKind.ts"
import {
  failedWith,
  type Healths,
  type PolledGroup,
  type ReplicaHealth,
  replicaKey,
  replicaReport,
  viewGroups
} from "../../engines/groups/core/polledGroups.ts"
import { groupsReading } from "../../engines/groups/groupsReading.ts"
import { usualPort } from "../contact/core/target.ts"
import type { CheckedGroup } from "./CheckedGroup.ts"
import { boundsOf, type Distances, findGain, writeTime } from "./core/gain.ts"
import { checkRules } from "./core/rules.ts"
import type { NodeSurvey } from "./NodeSurvey.ts"

/** The engine, and the member that was asked first. */
export interface Source {
  readonly kind: EngineKind & { readonly title: string }
  readonly url: string
  readonly hasSystemLogin?: boolean | undefined
}

/**
 * The groups, and what could not be measured. Without an `inspected` reading of the engine, the groups make the
 * reading, in which the `unreachable` replicas are down.
 */
export const checkGroups = (
  source: Source,
  surveyed: ReadonlyArray<NodeSurvey>,
  inspected: EngineReading | undefined,
  unreachable: ReadonlyMap<string, string>
) => {
  const nodes = surveyed.map((node) => unlessForeign(node, inspected))
  const observations = nodes.map(({ groups, name }) => ({ agent: name, groups }))
  const views = viewGroups(observations, healthsOf(nodes, viewGroups(observations, new Map()), inspected, unreachable))
  const distances = {
    fromHere: new Map(
      nodes.flatMap(({ name, probes }) => {
        const bounds = boundsOf(probes)
        return bounds === undefined ? [] : [[name, bounds] as const]
      })
    ),
    between: linksOf(nodes)
  }
  const groups = views.map((view) => groupReport(view, distances))
  const unread = nodes.filter(({ problem }) => problem !== undefined)
  const named = new Set(views.flatMap(({ copies }) => copies.map(({ member }) => member)))
  const reached = [...nodes, ...(inspected?.members.filter(({ silence }) => silence === undefined) ?? [])]
  const unlocated = [...named].filter((id) => !reached.some(({ name }) => name === id))
  const isMute = groups.length === 0 && unread.length > 0
  const reading = inspected ?? readingOf(source, views, isMute ? unread : [])
  const notes = isMute
    ? unlisted(source, nodes, inspected)
    : applyRules(checkRules, {
        title: source.kind.title,
        usualPort: usualPort(source.kind),
        url: source.url,
        nodes,
        views
      })
  // An engine without groups, such as NATS without JetStream, refuses the request for them.
  const hasNoGroups = isMute && inspected?.groups.length === 0 && notes.length === 0
  return {
    reading: { ...reading, findings: [...reading.findings, ...notes] },
    groups,
    unmeasured: [
      ...(hasNoGroups ? [] : unread).map(
        ({ name, problem, url }) => `the groups of ${name} could not be read at ${url} (${problem?.detail})`
      ),
      ...(unlocated.length === 0 ? [] : [`${fewOf(unlocated)}: no advertised address answers from here`]),
      ...(groups.some(({ gain, leader }) => leader !== undefined && gain.verdict === "unknown")
        ? [whyUnknown(source)]
        : [])
    ]
  }
}

/** What a node of another cluster says about its group must not count for ours. */
const unlessForeign = (node: NodeSurvey, inspected: EngineReading | undefined): NodeSurvey =>
  inspected?.members.some(({ name, silence }) => name === node.name && silence?.cause === "otherCluster") === true
    ? { ...node, groups: [], problem: { kind: "Unavailable", detail: "it belongs to another cluster" } }
    : node

/** A reading without a fault does not earn an "ok" while no node lists its groups. */
const unlisted = (
  { kind }: Source,
  nodes: ReadonlyArray<NodeSurvey>,
  inspected: EngineReading | undefined
): ReadonlyArray<Finding> =>
  inspected !== undefined &&
  diagnose(inspected).verdict === "ok" &&
  nodes.every(({ problem }) => problem?.kind === "TimedOut")
    ? unreadable({
        cause: "timedOut",
        summary: `no node of ${kind.title} lists its groups in time`,
        remedy: "read the nodes' logs for a group that does not answer; if there are thousands, raise --timeout"
      })
    : []

/** `mute` nodes answer, but no node shows a group. */
const readingOf = (
  { kind }: Source,
  views: ReadonlyArray<PolledGroup>,
  mute: ReadonlyArray<NodeSurvey>
): EngineReading => {
  const reading = groupsReading(views)
  const members = mute.map(({ name }) => name)
  const summary = `${kind.title} shows none of its groups on ${fewOf(members)}, as happens without a quorum`
  return {
    ...reading,
    findings: members.length === 0 ? [] : unreadable({ level: "outage", members, summary })
  }
}

/**
 * A node that cannot be read from here may well be running: behind a firewall, or at an address that only the cluster
 * reaches.
 */
const healthsOf = (
  nodes: ReadonlyArray<NodeSurvey>,
  views: ReadonlyArray<PolledGroup>,
  inspected: EngineReading | undefined,
  unreachable: ReadonlyMap<string, string>
): Healths => {
  const known = new Map<string, ReplicaHealth>([
    ...nodes.map(({ groups, name, problem }) => {
      const answers = problem === undefined || problem.kind === "Unauthorized" || groups.length > 0
      return [name, answers ? { answers } : failedWith(problem)] as const
    }),
    ...(inspected?.members ?? []).map(({ name, silence }) => [name, { answers: silence === undefined }] as const)
  ])
  const healthOf = (id: string): ReplicaHealth => {
    const health = known.get(id)
    const detail = unreachable.get(id)
    return detail === undefined || health?.answers === false
      ? (health ?? { answers: false })
      : { answers: false, detail }
  }
  const isPartial =
    inspected !== undefined &&
    (isPartialView(inspected) || inspected.members.some(({ isOutOfReach }) => isOutOfReach === true))
  return new Map(
    views.flatMap(({ copies, leader }) => {
      const voters = votersOf({ copies })
      // A leader proves a majority. If we see none, the fault is on the way from here.
      const isHidden =
        isPartial ||
        (leader !== undefined && 2 * voters.filter(({ member }) => healthOf(member).answers).length <= voters.length)
      return copies
        .filter(({ member }) => healthOf(member).answers || !isHidden || unreachable.has(member))
        .map(({ address, member: id }) => [replicaKey({ id, address }), healthOf(id)] as const)
    })
  )
}

const linksOf = (nodes: ReadonlyArray<NodeSurvey>): Distances["between"] => {
  const between = new Map<string, Map<string, number>>()
  for (const { from, millis, to } of nodes.flatMap(({ links }) => links))
    between.set(from, (between.get(from) ?? new Map<string, number>()).set(to, millis))
  return between
}

const groupReport = (group: PolledGroup, distances: Distances): CheckedGroup => {
  const { copies, leader, name, term } = group
  const voters = votersOf(group).map(({ member, state }) => ({ id: member, isDown: state === "down" }))
  return {
    group: name,
    leader,
    term,
    replicas: copies.map((replica) => {
      const { canLead, member, state } = replica
      const time = canLead && state !== "down" ? writeTime(member, voters, distances) : undefined
      return Object.assign(replicaReport(group, replica), {
        fromHereMs: distances.fromHere.get(member)?.most,
        writeMs: time?.most === Infinity ? undefined : time
      })
    }),
    gain: leader === undefined ? { verdict: "unknown" } : findGain(leader, voters, distances)
  }
}

const whyUnknown = ({ hasSystemLogin, kind }: Source): string => {
  const sooner = "system" in kind.keys && hasSystemLogin !== true ? ", and so does check with --system-username" : ""
  return `the round trips between the nodes; the agents measure them${sooner}`
}
