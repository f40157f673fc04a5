/**
 * Combines the responses: which server is whose primary, and what each Sentinel sees. A server's report about itself
 * takes precedence.
 */
import {
  answers,
  fieldOf,
  type Server,
  type ServerFacts,
  type Shard,
  withLinks
} from "../../../valkey/driver/core/facts/serverFacts.ts"
import { clientFor } from "../../../valkey/driver/core/valkeyCommands.ts"
import type { Claim, Instance, SentinelInspection, SentinelStatus, Survey, Surveyed, Watch } from "../Survey.ts"
import { followedBy } from "./members.ts"
import { promotionCommands } from "./permissions.ts"

/** A server, whose name and id are its address. Its `primaryId` is the head of its chain of replication. */
export interface WatchedServer extends Server {
  readonly aliases: ReadonlyArray<string>
}

/** A Sentinel, whose name is its address. */
export type Sentinel = Surveyed<SentinelStatus>

/** What a Sentinel that answers knows about a group. */
export interface View extends Watch {
  readonly of: Sentinel
}

/** A primary, the servers that should follow it, and the Sentinels that watch them. */
export interface Group extends Shard<WatchedServer> {
  /** The Sentinels' name for the primary, or else its address. */
  readonly name: string
  /** The newest first; empty if no Sentinel that answers watches it. */
  readonly views: ReadonlyArray<View>
  /** All that count in a vote, unreachable ones included. */
  readonly sentinels: ReadonlyArray<Sentinel>
}

export interface SentinelFacts extends ServerFacts<WatchedServer> {
  readonly shards: ReadonlyArray<Group>
  readonly sentinels: ReadonlyArray<Sentinel>
  readonly unheard: Survey["unheard"]
  readonly claims: ReadonlyArray<Claim>
  /** Only one address answers from here, and it reports all the others as up. */
  readonly isOutOfReach: boolean
}

type Addressed = Pick<Sentinel, "address" | "aliases">

/** Whether the address leads to the member. */
export const isAt = (member: Addressed, address: string | undefined): boolean =>
  address !== undefined && (member.address === address || member.aliases.includes(address))

/** Whether the Sentinel has a working connection to the instance. */
export const isUp = (instance: Instance | undefined): boolean =>
  instance?.flags.every((flag) => flag !== "s_down" && flag !== "disconnected") === true

/** How the Sentinel sees a member; undefined if it does not know it. */
export const instanceIn = ({ primary, replicas, sentinels }: Watch, member: Addressed): Instance | undefined =>
  [primary, ...replicas, ...sentinels].find(({ address }) => isAt(member, address))

/** Whether the Sentinel is leading a failover. */
export const isFailingOver = ({ primary }: Pick<Watch, "primary">): boolean =>
  primary.flags.includes("failover_in_progress")

/** The server's `replica-priority`; 0 means never. A primary tells it only as a setting. */
export const priorityOf = ({ views }: Group, server: WatchedServer): number | undefined => {
  const own = fieldOf(server.answer, "slave_priority") ?? server.answer?.settings?.["replica-priority"]
  return own === undefined ? views[0] && instanceIn(views[0], server)?.priority : Number(own)
}

const byAddress = (a: Addressed, b: Addressed): number => a.address.localeCompare(b.address, "en", { numeric: true })

/** The facts about all primaries that were found. */
export const readFacts = (survey: SentinelInspection): SentinelFacts => {
  const servers = serversIn(survey).toSorted(byAddress)
  const sentinels = survey.sentinels.toSorted(byAddress)
  const answering = servers.filter(answers)
  const watched = watchedGroups(servers, sentinels)
  const rest = servers.filter((server) => !watched.some((group) => membersOf(group).includes(server)))
  const shards = [...watched, ...unwatchedGroups(rest, watched.length === 0 ? sentinels : [])]
  return {
    servers,
    answering,
    shards,
    sentinels,
    client: clientFor(answering[0]?.answer.summary.version),
    unheard: survey.unheard,
    claims: survey.claims ?? [],
    isOutOfReach: isOutOfReach(servers, sentinels, shards)
  }
}

/** The servers of a group, the primary first. */
export const membersOf = ({ primary, replicas }: Group): ReadonlyArray<WatchedServer> => [primary, ...replicas]

/** The commands of a promotion that one of these servers does not know by their usual names. */
export const renamedAt = (servers: ReadonlyArray<WatchedServer>): ReadonlyArray<string> =>
  promotionCommands.filter((name) => servers.some(({ answer }) => answer?.renamed?.includes(name) === true))

/** The replica from which a server gets its writes; undefined if it follows the primary itself, or none of the group. */
export const sourceOf = ({ replicas }: Group, { answer }: WatchedServer): WatchedServer | undefined =>
  replicas.find((replica) => replica.primaryId !== undefined && isAt(replica, followedBy(answer)))

const serversIn = ({ earlier, servers }: SentinelInspection): ReadonlyArray<WatchedServer> => {
  const headOf = (address: string, seen: ReadonlyArray<string>): string => {
    const server = servers.find((other) => isAt(other, address))
    const next = followedBy(server?.answer)
    const name = server?.address ?? address
    return next === undefined || seen.includes(name) ? name : headOf(next, [...seen, name])
  }
  return servers.map(({ address, aliases, answer, failure }) => {
    const before = earlier?.servers.find((server) => server.address === address)?.answer
    const followed = followedBy(answer)
    return {
      id: address,
      name: address,
      address,
      aliases,
      answer: answer && withLinks(answer),
      earlier: before && withLinks(before),
      failure,
      primaryId: followed === undefined ? undefined : headOf(followed, [address]),
      primaryAddress: undefined,
      ipAddress: address,
      isMovingKeys: false
    }
  })
}

/** The Sentinel that leads a failover has the new epoch before it has the new address. */
const newestFirst = (a: View, b: View): number =>
  b.epoch - a.epoch || Number(isFailingOver(a)) - Number(isFailingOver(b))

const watchedGroups = (
  servers: ReadonlyArray<WatchedServer>,
  sentinels: ReadonlyArray<Sentinel>
): ReadonlyArray<Group> => {
  const all = sentinels.flatMap((of) => of.answer?.watches.map((watch): View => ({ ...watch, of })) ?? [])
  return [...Map.groupBy(all.toSorted(newestFirst), ({ name }) => name)]
    .toSorted(([a], [b]) => a.localeCompare(b, "en"))
    .flatMap(([name, views]) => {
      const isListed = (member: Addressed) =>
        views.some((view) => view.of === member || instanceIn(view, member) !== undefined)
      const primary = servers.find((server) => isAt(server, views[0]?.primary.address))
      if (primary === undefined) return []
      const replicas = servers.filter(
        (server) => server !== primary && (isListed(server) || server.primaryId === primary.id)
      )
      return [{ name, primary, replicas, views, sentinels: sentinels.filter(isListed) }]
    })
}

/** An unreachable server that nobody follows is taken for a replica of the first primary. */
const unwatchedGroups = (
  servers: ReadonlyArray<WatchedServer>,
  sentinels: ReadonlyArray<Sentinel>
): ReadonlyArray<Group> => {
  const heads = servers.filter(
    (server) =>
      server.primaryId === undefined && (answers(server) || servers.some(({ primaryId }) => primaryId === server.id))
  )
  const primaries = heads.length > 0 ? heads : servers.slice(0, 1)
  const primaryOf = (server: WatchedServer) =>
    primaries.find(({ id }) => id === server.id || id === server.primaryId) ?? primaries[0]
  return primaries.map((primary) => ({
    name: primary.name,
    primary,
    replicas: servers.filter((server) => server !== primary && primaryOf(server) === primary),
    views: [],
    sentinels
  }))
}

const isOutOfReach = (
  servers: ReadonlyArray<WatchedServer>,
  sentinels: ReadonlyArray<Sentinel>,
  groups: ReadonlyArray<Group>
): boolean => {
  const unreachable = [...servers, ...sentinels].filter(({ answer }) => answer === undefined)
  const server = servers.find(answers)
  const isReported = (member: Addressed) =>
    server === undefined
      ? groups.some(({ views }) => views.some((view) => isUp(instanceIn(view, member))))
      : sentinels.some(({ address }) => address === member.address) ||
        (server.primaryId === member.address && server.answer.summary.isReplicating === true) ||
        server.answer.links.some(({ address, lagSeconds }) => isAt(member, address) && lagSeconds <= 1)
  return (
    unreachable.length === servers.length + sentinels.length - 1 &&
    // A lone server whose Sentinels have died reports nothing about them.
    unreachable.some((member) => servers.some(({ address }) => address === member.address)) &&
    unreachable.every(
      (member) => ["nameNotFound", "refused", "timedOut"].includes(member.failure?.cause ?? "") && isReported(member)
    )
  )
}
