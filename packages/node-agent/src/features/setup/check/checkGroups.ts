/** Judges what the nodes of rqlite, etcd or NATS said, by the rules of `coterie status`. */
import { fewOf } from "../../../core/listed.ts"
import { type GroupView, viewGroups } from "../../groups/core/groupView.ts"
import { type Healths, replicaKey } from "../../groups/core/replicaHealth.ts"
import { judgeGroups } from "../../groups/groupsReading.ts"
import { observeGroup } from "../../groups/observe/ownObservation.ts"
import type { Contact } from "../contact/Contact.ts"
import type { NodeSurvey } from "../contact/surveyGroups.ts"
import { boundsOf, type Distances, findGain, writeTime } from "../core/gain.ts"
import type { Findings } from "./CheckReport.ts"

/** The groups, their problems, and what could not be measured. */
export const checkGroups = (contact: Contact, nodes: ReadonlyArray<NodeSurvey>): Findings => {
  const sights = nodes.map(({ groups, name }) => ({
    agent: name,
    seenAtMillis: 0,
    placesLeaders: false,
    groups: groups.map((status) => observeGroup(status, undefined))
  }))
  const views = viewGroups(sights, healthsOf(contact, nodes, viewGroups(sights, new Map())))
  const distances = {
    fromHere: new Map(
      nodes.flatMap(({ name, probes }) => {
        const bounds = boundsOf(probes)
        return bounds === undefined ? [] : [[name, bounds] as const]
      })
    ),
    between: mergedRows(nodes)
  }
  const groups = views.map((view) => groupReport(view, distances))
  const unread = nodes.filter(({ problem }) => problem !== undefined)
  const named = new Set(views.flatMap(({ replicas }) => replicas.map(({ id }) => id)))
  const unlocated = [...named].filter((id) => !nodes.some(({ name }) => name === id))
  const isMute = groups.length === 0 && unread.length > 0
  return {
    problems: isMute
      ? [
          `JetStream does not answer on ${fewOf(unread.map(({ name }) => name))}, probably for lack of a quorum: start the other servers`
        ]
      : judgeGroups(views),
    notes: isMute ? [] : [...notesOn(views, nodes), ...peerPortNotes(contact, views)],
    unmeasured: [
      ...unread.map(({ name, problem, url }) => `${name} could not be read at ${url} (${problem?.detail})`),
      ...(unlocated.length === 0 || contact.kind !== "nats"
        ? []
        : [`${fewOf(unlocated)}: no advertised address answers from here`]),
      ...(groups.some(({ gain, leader }) => leader !== undefined && gain.verdict === "unknown")
        ? [whyUnknown(contact)]
        : [])
    ],
    groups,
    shards: []
  }
}

/** A node that cannot be read from here may well be running: behind a firewall, or at an address that only the cluster reaches. */
const healthsOf = (
  { kind }: Pick<Contact, "kind">,
  nodes: ReadonlyArray<NodeSurvey>,
  views: ReadonlyArray<GroupView>
): Healths => {
  // rqlite and NATS give the address of a node only if it has just answered; etcd lists all members.
  const answering = new Set(
    nodes
      .filter(({ problem }) => kind !== "etcd" || problem === undefined || problem.kind === "Unauthorized")
      .map(({ name }) => name)
  )
  return new Map(
    views.flatMap(({ leader, replicas }) => {
      const voters = replicas.filter(({ role }) => role !== "nonVoter")
      // A leader proves a majority. If we see none, the fault is on the way from here.
      const isHidden =
        leader !== undefined && 2 * voters.filter(({ id }) => answering.has(id)).length <= voters.length
      return replicas
        .filter(({ id }) => answering.has(id) || !isHidden || kind === "rqlite")
        .map((replica) => [replicaKey(replica), { answers: answering.has(replica.id) }] as const)
    })
  )
}

const mergedRows = (nodes: ReadonlyArray<NodeSurvey>): Distances["between"] => {
  const between = new Map<string, ReadonlyMap<string, number>>()
  for (const [from, row] of nodes.flatMap(({ rows }) => rows))
    between.set(from, new Map([...(between.get(from) ?? []), ...row]))
  return between
}

const groupReport = (
  { group, leader, replicas, term }: GroupView,
  distances: Distances
): Findings["groups"][number] => {
  const voters = replicas
    .filter(({ role }) => role !== "nonVoter")
    .map(({ answers, id }) => ({ id, isDown: answers === false }))
  return {
    group,
    leader,
    term,
    replicas: replicas.map(({ address, answers, id, lag, position, role, version }) => {
      const time = role === "nonVoter" || answers === false ? undefined : writeTime(id, voters, distances)
      const writeMs = time?.most === Infinity ? undefined : time
      return {
        id,
        address,
        role,
        answers,
        version,
        position,
        lag,
        fromHereMs: distances.fromHere.get(id)?.most,
        writeMs
      }
    }),
    gain: leader === undefined ? { verdict: "unknown" } : findGain(leader, voters, distances)
  }
}

const notesOn = (
  views: ReadonlyArray<GroupView>,
  nodes: ReadonlyArray<NodeSurvey>
): ReadonlyArray<string> => {
  if (views.length === 0)
    return [
      `found ${fewOf(nodes.map(({ name }) => name))}; this account has no stream with several replicas, so there is no leader to place yet`
    ]
  return views.every(({ replicas }) => replicas.filter(({ role }) => role !== "nonVoter").length === 1)
    ? ["there is only one voter, so leadership has nowhere to go; Coterie helps from three voters on"]
    : []
}

/** etcd answers some requests at its peer port too. */
const peerPortNotes = ({ address, kind }: Contact, views: ReadonlyArray<GroupView>): ReadonlyArray<string> =>
  kind === "etcd" && views.some(({ replicas }) => replicas.some((replica) => replica.address === address))
    ? [`${address} is the port for etcd's peers; clients and agents use another one, usually 2379`]
    : []

const whyUnknown = ({ access, kind }: Pick<Contact, "access" | "kind">): string => {
  const sooner =
    kind === "nats" && access.system === undefined ? ", and so does check with --system-username" : ""
  return `the round trips between the nodes; the agents measure them${sooner}`
}
