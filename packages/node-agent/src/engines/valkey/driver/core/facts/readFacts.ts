/**
 * Combines the responses of all servers. A server's report about itself takes precedence, and the others' reports count
 * only if it does not respond.
 */
import type { MemberSilence } from "@coterie/election"

import type { ClusterNode, ClusterSurvey, Inspection, SurveyedServer } from "../../ClusterSurvey.ts"
import { clientFor } from "../valkeyCommands.ts"
import { withServersOutOfReach } from "./addresses.ts"
import type { ClusterFacts, ClusterServer, ClusterShard, Opinion } from "./ClusterFacts.ts"
import { answers, countOf, withLinks } from "./serverFacts.ts"
import { readSlotMaps } from "./slotOwners.ts"
import { cutAt, type OwnerOf, ownersBy, rangesBy, rangesName } from "./slotRanges.ts"

type Answer = NonNullable<ClusterServer["answer"]>

/** Derives the facts that `clusterRules` judge from an `Inspection`. */
export const readFacts = (survey: Inspection): ClusterFacts => {
  const servers = withServersOutOfReach(
    serversIn(survey).toSorted((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }))
  )
  const answering = servers.filter(answers)
  const ownerOf = ownersBy(servers.map(({ node }) => node))
  return {
    servers,
    answering,
    shards: shardsOf(survey, servers, ownerOf),
    ownerOf,
    ...readSlotMaps(servers, answering),
    followers: survey.followers ?? [],
    client: clientFor(answering[0]?.answer.summary.version),
    entryAddress: survey.entry?.address
  }
}

const serversIn = (survey: Inspection): ReadonlyArray<ClusterServer> => {
  const now = answersIn(survey)
  const earlier = survey.earlier && answersIn(survey.earlier)
  const lines = Map.groupBy([...now.values()].flatMap(opinionsOf), ({ node }) => node.id)
  return survey.servers.flatMap((surveyed): ReadonlyArray<ClusterServer> => {
    const { id } = surveyed
    const all = lines.get(id) ?? []
    const own = all.find(({ of }) => of === id)
    const node = (own ?? all.toSorted(newestFirst)[0])?.node ?? listedNode(survey, id)
    if (node.flags.includes("handshake")) return []
    const answer = now.get(id)
    return [
      {
        id,
        ...addressesOf(surveyed, survey),
        zone: answer?.summary.zone ?? surveyed.zone,
        answer,
        earlier: earlier?.get(id),
        node,
        opinions: all.filter((opinion) => opinion !== own),
        primaryId: node.primaryId,
        primaryAddress: answer?.nodes.find((other) => other.id === node.primaryId)?.address,
        ipAddress: node.address,
        isMovingKeys: isMigrating(answer),
        mayFailOver: !node.flags.includes("nofailover"),
        isOutOfReach: false,
        marks: survey.marks?.[id]
      }
    ]
  })
}

/** Where the server was found, or why it was not. */
const addressesOf = (surveyed: SurveyedServer, survey: Inspection) => {
  const { address, answer, id, wrongAddress } = surveyed
  const name = nameOf(surveyed, survey)
  const failure = failureOf(surveyed, survey)
  const entry = survey.entry?.answer.id === id ? survey.entry : undefined
  return {
    name,
    failure,
    address: (failure && entry ? entry.address : address) ?? name,
    twinAddress: twinOf(surveyed, survey),
    wrongAddress,
    replicatesFrom: (answer ?? entry) === undefined ? replicatesFrom(id, failure, survey) : undefined,
    isStandalone: surveyed.failure?.cause === "otherCluster"
  }
}

/** Whether whole slots are on their way to or from the server. */
const isMigrating = (answer: Answer | undefined): boolean =>
  countOf(answer, "mem_cluster_slot_import") > 0 ||
  countOf(answer, "cluster_slot_migration_active_tasks") > 0 ||
  countOf(answer, "cluster_slot_migration_active_trim_running") > 0

/** The cluster goes back and forth between two servers with one id, so a survey may meet either of them, or both. */
const twinOf = ({ address, id, twinAddress }: SurveyedServer, { earlier }: Inspection): string | undefined => {
  const before = earlier?.servers.find((server) => server.id === id)
  if (before?.twinAddress === undefined) return twinAddress
  return twinAddress ?? (before.twinAddress === address ? before.address : before.twinAddress)
}

/** With any other cause, such as a certificate, its address may well lead to it. */
const replicatesFrom = (id: string, failure: MemberSilence | undefined, { followers = [] }: Inspection) =>
  ["nameNotFound", "refused", "staleAddress"].includes(failure?.cause ?? "")
    ? followers.find((follower) => follower.id === id)?.address
    : undefined

/** By node id. The server that the configured address leads to may answer there alone. */
const answersIn = ({ entry, servers }: ClusterSurvey): ReadonlyMap<string, Answer> =>
  new Map(
    servers.flatMap(({ answer, id }) => {
      const own = answer ?? (entry?.answer.id === id ? entry.answer : undefined)
      return own === undefined ? [] : [[id, withLinks(own)]]
    })
  )

const opinionsOf = (answer: Answer): ReadonlyArray<Opinion> =>
  answer.nodes.map((node) => ({
    of: answer.id,
    node,
    waitedMillis: node.pingSentAt === 0 ? 0 : countOf(answer, "server_time_usec") / 1000 - node.pingSentAt,
    isMarkedFailed: ["fail", "fail?", "noaddr"].some((flag) => node.flags.includes(flag))
  }))

const newestFirst = (a: Opinion, b: Opinion): number =>
  b.node.epoch - a.node.epoch || b.node.slots.length - a.node.slots.length

/** What `CLUSTER SHARDS` tells, for when no server has answered `CLUSTER NODES`. */
const listedNode = ({ shards }: ClusterSurvey, id: string): ClusterNode => {
  const { ranges = [], servers = [] } = shards.find((shard) => isIn(shard, id)) ?? {}
  const primaries = servers.filter(({ role }) => role === "primary")
  const primary = primaries.find(({ isOnline }) => isOnline) ?? primaries[0]
  const role = primary?.id === id ? { primaryId: undefined, slots: ranges } : { primaryId: primary?.id, slots: [] }
  return {
    id,
    address: undefined,
    busPort: 0,
    flags: [],
    pingSentAt: 0,
    epoch: 0,
    isConnected: false,
    openSlots: [],
    ...role
  }
}

const isIn = ({ servers = [] }: ClusterSurvey["shards"][number], id: string): boolean =>
  servers.some((server) => server.id === id)

const nameOf = ({ address, answer, id }: SurveyedServer, { servers }: ClusterSurvey): string => {
  const isShared = servers.some((other) => other.id !== id && other.address === address)
  return address === undefined || (isShared && answer === undefined) ? id.slice(0, 8) : address
}

const failureOf = (
  { address, failure, id, otherServer }: SurveyedServer,
  { entry, servers }: ClusterSurvey
): MemberSilence | undefined => {
  if (address === undefined)
    return stale("the cluster has dropped that address, because a server with another node id answered there")
  if (otherServer !== undefined) {
    const other = `node ${otherServer.id.slice(0, 8)}`
    if (servers.some((server) => server.id === otherServer.id)) return stale(`${other} answers there`)
    return otherServer.nodes.length > 1
      ? { cause: "otherCluster", detail: `it is ${other}` }
      : stale("a server with a new node id answers there, and knows no other")
  }
  if (failure?.cause === "otherCluster") return stale("a server without cluster-enabled answers there")
  const leadsNowhere = failure?.cause === "refused" || address.startsWith("?:")
  if (leadsNowhere && entry?.answer.id === id) return stale(`it answers at ${entry.address}`)
  return failure && { cause: failure.cause, detail: failure.detail }
}

const stale = (detail: string): MemberSilence => ({ cause: "staleAddress", detail })

const shardsOf = (
  survey: ClusterSurvey,
  servers: ReadonlyArray<ClusterServer>,
  ownerOf: OwnerOf
): ReadonlyArray<ClusterShard> => {
  const ranges = rangesBy(cutAt(servers.flatMap(({ node }) => node.slots)), ownerOf)
  const byId = new Map(servers.map((server) => [server.id, server]))
  const ownerFor = ({ answer, id, node }: ClusterServer, seen: ReadonlyArray<string> = []): string | undefined => {
    if (ranges.has(id)) return id
    const followed = node.primaryId === undefined || seen.includes(id) ? undefined : byId.get(node.primaryId)
    if (followed !== undefined) return ownerFor(followed, [...seen, id])
    // A primary that has lost its slots in a failover has not heard of it yet.
    if (node.slots[0] !== undefined) return ownerOf(node.slots[0].first)
    const listed = survey.shards.find((shard) => isIn(shard, id))
    return answer === undefined ? listed?.servers?.find((server) => ranges.has(server.id))?.id : undefined
  }
  const members = Map.groupBy(servers, (server) => ownerFor(server))
  return [...ranges].flatMap(([id, owned]) => {
    const primary = id === undefined ? undefined : byId.get(id)
    const replicas = (members.get(id) ?? []).filter((server) => server !== primary)
    return primary === undefined ? [] : [{ name: rangesName(owned), ranges: owned, primary, replicas }]
  })
}
