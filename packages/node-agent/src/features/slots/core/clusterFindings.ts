/** What is wrong with a Valkey Cluster, and what is only worth knowing: one sentence each, with the command that mends it. */
import { hostOf } from "../../../core/hostOf.ts"
import { fewOf } from "../../../core/listed.ts"
import { rowsOf, type ServerRow, type ShardRow } from "./clusterTable.ts"
import { slotCount } from "./keySlot.ts"
import { addReplica, type Client, clientFor, clusterCommand } from "./serverCommands.ts"

/** An `outage` leaves slots without a server. Outages and problems make `status` degraded; notes don't. */
export interface Finding {
  readonly level: "outage" | "problem" | "note"
  /** Stays the same while the finding lasts, so that it is one event. */
  readonly sentence: string
}

/** A shard that has slots, and so a primary. */
type Serving = ShardRow & { readonly primary: ServerRow }

const levels = ["outage", "problem", "note"]

/** The findings, the worst first. */
export const clusterFindings = (table: ReadonlyArray<ShardRow>): ReadonlyArray<Finding> => {
  const servers = table.flatMap(rowsOf)
  const client = clientFor(servers.find(({ info }) => info !== undefined)?.info?.version)
  const serving = table.filter((shard): shard is Serving => shard.slots > 0 && shard.primary !== undefined)
  const hasMajority = 2 * serving.filter(({ primary }) => primary.isOnline).length > serving.length
  const remove = ({ id }: ServerRow) => {
    const at = serverThatKnows(servers, id)
    return at === undefined
      ? ""
      : `, or if it is gone for good: ${clusterCommand(client, at, `FORGET ${id}`)}`
  }
  return [
    ...unassignedSlots(table, client),
    ...serving.flatMap((shard) => primaryFindings(shard, client, hasMajority)),
    ...serving.flatMap((shard) =>
      shard.replicas.flatMap((replica) => replicaFindings(replica, shard, remove))
    ),
    ...table
      .filter(({ slots }) => slots === 0)
      .flatMap(rowsOf)
      .filter(isDown)
      .map((server) => note(`${server.address} has no slots and does not answer; start it${remove(server)}`)),
    ...refusals(servers),
    ...missingReplicas(serving, client),
    ...sharedPlaces(serving, client)
  ].toSorted((one, other) => levels.indexOf(one.level) - levels.indexOf(other.level))
}

/** Whether a sentence about moves names a server whose refusal is among the findings already. */
export const repeatsRefusal = (table: ReadonlyArray<ShardRow>, sentence: string): boolean =>
  table
    .flatMap(rowsOf)
    .some(({ address, failure }) => failure?.isRefusal === true && sentence.includes(`${address} refuses `))

const outage = (sentence: string): Finding => ({ level: "outage", sentence })
const problem = (sentence: string): Finding => ({ level: "problem", sentence })
const note = (sentence: string): Finding => ({ level: "note", sentence })

/** A server that does not answer. One that refuses the agent is up. */
export const isDown = ({ failure }: ServerRow): boolean => failure?.isRefusal === false

/** A replica that could take over now, and that operators have not taken out of service. */
export const isFit = ({ drainedAs, info }: ServerRow): boolean =>
  info?.isReplicating === true && drainedAs === undefined

/** A primary that lists the node, or else a replica. The order of their addresses does not change when slots move. */
const serverThatKnows = (servers: ReadonlyArray<ServerRow>, id: string): ServerRow | undefined => {
  const knowing = servers
    .filter(({ info, knownIds }) => info !== undefined && knownIds?.includes(id) !== false)
    .toSorted((one, other) => (one.address < other.address ? -1 : 1))
  return knowing.find(({ role }) => role === "primary") ?? knowing[0]
}

const unassignedSlots = (table: ReadonlyArray<ShardRow>, client: Client): ReadonlyArray<Finding> => {
  const missing = slotCount - table.reduce((sum, { slots }) => sum + slots, 0)
  const address = table.flatMap(rowsOf).find((server) => !isDown(server))?.address
  if (missing <= 0 || address === undefined) return []
  // To assign the slots to a server that was reset would start a second cluster.
  if (missing === slotCount)
    return [
      outage(
        `${address} belongs to no cluster with slots; to add it to one: ${client} --cluster add-node ${address} CLUSTER_HOST:PORT`
      )
    ]
  return [
    outage(`no primary owns ${missing} of the slots; to assign them: ${client} --cluster fix ${address}`)
  ]
}

const primaryFindings = (
  { isTakenOver, primary, replicas }: Serving,
  client: Client,
  hasMajority: boolean
): ReadonlyArray<Finding> => {
  const { address, drainedAs, isOnline } = primary
  if (!isOnline) {
    const heir = replicas.find(({ info, role }) => info !== undefined && role === "replica")
    const failOver = hasMajority ? "FAILOVER FORCE" : "FAILOVER TAKEOVER"
    const promote = heir && `, or promote its replica: ${clusterCommand(client, heir, failOver)}`
    return [outage(`primary ${address} has failed and no replica has taken over; start it${promote ?? ""}`)]
  }
  if (isDown(primary))
    return [outage(`primary ${address} does not answer; start it, or check the network to it`)]
  if (!isTakenOver) return []
  const heir = replicas.find(isFit)
  const handBack = heir && `, or hand the shard to a replica: ${clusterCommand(client, heir, "FAILOVER")}`
  return [
    problem(
      `${drainedAs} is drained but has become a primary; run coterie drain ${drainedAs} again to move its slots${handBack ?? ""}`
    )
  ]
}

const replicaFindings = (
  replica: ServerRow,
  { primary, replicas }: Serving,
  remove: (server: ServerRow) => string
): ReadonlyArray<Finding> => {
  const subject = `replica ${replica.address} of ${primary.address}`
  if (isDown(replica)) return [problem(`${subject} does not answer; start it${remove(replica)}`)]
  if (replica.info?.isReplicating !== false || primary.info === undefined) return []
  // A replica that waits for its copy to begin is connected, but only its primary says so.
  const areAllConnected = primary.info.connectedReplicas >= replicas.filter((other) => !isDown(other)).length
  return replica.info.isSyncing || areAllConnected
    ? [note(`${subject} is loading a full copy, and cannot take over until it has finished`)]
    : [
        problem(
          `${subject} is not replicating; its log says why: check masterauth, masteruser and the network`
        )
      ]
}

const refusals = (servers: ReadonlyArray<ServerRow>): ReadonlyArray<Finding> => {
  const refusing = servers.filter(({ failure }) => failure?.isRefusal === true)
  const detail = refusing[0]?.failure?.detail
  if (detail === undefined) return []
  const names = fewOf(refusing.map(({ address }) => address))
  return [
    problem(
      `${names} refused INFO (${detail}); the agent's user needs its password and +info on every server`
    )
  ]
}

/** A drained primary that has become a replica does not show that the cluster is meant to have replicas. */
const missingReplicas = (serving: ReadonlyArray<Serving>, client: Client): ReadonlyArray<Finding> => {
  const staying = serving.filter(({ isDraining }) => !isDraining)
  const bare = staying.filter(({ replicas }) => replicas.length === 0)
  const [first] = bare
  if (first === undefined) return []
  if (serving.every(({ replicas }) => replicas.every(({ drainedAs }) => drainedAs !== undefined))) {
    const subject =
      bare.length === staying.length ? "no shard has a replica" : "only drained servers are replicas"
    return [
      note(
        `${subject}, so the slots of a failed primary go unserved; to add one: ${addReplica(client, first.primary)}`
      )
    ]
  }
  const spares = staying.flatMap(({ replicas }) => replicas.filter(isFit).slice(1))
  return bare.map(({ primary }, index) => {
    const spare = spares[index]
    const remedy =
      spare === undefined
        ? `add one: ${addReplica(client, primary)}`
        : `give it a spare one: ${clusterCommand(client, spare, `REPLICATE ${primary.id}`)}`
    return problem(`primary ${primary.address} has no replica, though other shards have; ${remedy}`)
  })
}

const placeKinds = [
  { kind: "host", within: "on host", placeOf: ({ address }: ServerRow) => hostOf(address) },
  { kind: "zone", within: "in zone", placeOf: ({ zone }: ServerRow) => zone }
] as const

/** Without a majority of the primaries, the replicas elsewhere are not promoted. */
const sharedPlaces = (serving: ReadonlyArray<Serving>, client: Client): ReadonlyArray<Finding> =>
  placeKinds.flatMap(({ kind, placeOf, within }) => {
    const [place, ...others] = new Set(serving.map(({ primary }) => placeOf(primary)))
    const [first, second] = serving
    if (place === undefined || others.length > 0 || first === undefined || second === undefined) return []
    const subject = `all primaries are ${within} ${place}, so the cluster fails with that ${kind}`
    const elsewhere = serving
      .flatMap(({ replicas }) => replicas)
      .find((replica) => isFit(replica) && (placeOf(replica) ?? place) !== place)
    return elsewhere === undefined
      ? [note(`${subject}; add a replica elsewhere and promote it: ${addReplica(client, first.primary)}`)]
      : [
          problem(
            `${subject}; promote the replica ${within} ${placeOf(elsewhere)}: ${clusterCommand(client, elsewhere, "FAILOVER")}`
          )
        ]
  })
