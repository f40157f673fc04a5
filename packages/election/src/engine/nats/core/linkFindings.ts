/** Connections that are missing between servers. NATS forwards a message over one route only, so each server needs a route to every other. */
import type { EngineMember, Finding } from "../../../EngineReading.ts"
import type { ServerInfo } from "../greeting.ts"
import { type Asset, isHeard, unreported } from "./assets.ts"
import type { Look } from "./Look.ts"
import { namesOf } from "./streamFindings.ts"

/** The findings about routes, leaf nodes and dropped connections. */
export const linkFindings = (survey: Look): ReadonlyArray<Finding> => [
  ...([missingRoutes, strays, tooFewRoutes].map((rule) => rule(survey)).find(({ length }) => length > 0) ??
    []),
  ...leafNodes(survey),
  ...slowConsumers(survey)
]

const noRoute = (members: ReadonlyArray<string>, summary: string): Finding => ({
  code: "nats.noRoute",
  impairs: "link",
  level: "problem",
  members,
  summary: `${summary}, so messages do not pass between them`,
  remedy:
    "check the network between them, and cluster.routes, cluster.advertise and the routes' login and certificates"
})

/** A route that is open has passed its login and its handshake. */
const deadRoute = (members: ReadonlyArray<string>, others: string): Finding => ({
  ...noRoute(members, ""),
  summary: `${members[0]} does not reach ${others}, or only after seconds, though their routes are open`,
  remedy: "check the network between them for congestion, packet loss, a firewall and a wrong MTU"
})

/**
 * The ids of the servers that hear another one, and are heard by it. Only their silence proves something: after a reload of its configuration,
 * a server misses roll calls over routes that work.
 */
export const inTouch = ({ heardBy = new Map() }: Pick<Look, "heardBy">): ReadonlyArray<string> =>
  [...heardBy].flatMap(([id, heard]) =>
    [...heardBy].some(([other, theirs]) => other !== id && heard.has(other) && theirs.has(id)) ? [id] : []
  )

/** A server advertises the client addresses of exactly those servers that it has a route to. A listed route may still carry nothing. */
const missingRoutes = ({ contacts, entry, heardBy }: Look): ReadonlyArray<Finding> => {
  const running = contacts.flatMap(({ address, info, silence }) =>
    info === undefined || silence !== undefined || info.cluster !== entry?.cluster
      ? []
      : [{ address, id: info.server_id, name: info.server_name, advertised: info.connect_urls ?? [] }]
  )
  type Server = (typeof running)[number]
  const isUnlisted = (one: Server, other: Server) =>
    [one, other].every(({ address, advertised }) => advertised.includes(address)) &&
    !one.advertised.includes(other.address)
  const isUnheard = (one: Server, other: Server) => heardBy?.get(one.id)?.has(other.id) === false
  const witnesses = inTouch({ heardBy })
  const isDead = (one: Server, other: Server) =>
    isUnheard(one, other) && isUnheard(other, one) && [one, other].some(({ id }) => witnesses.includes(id))
  const lacking = new Map(
    running.map((one) => {
      const others = running.filter((other) => isUnlisted(one, other) || isDead(one, other))
      return [one.name, [...new Set(others.map(({ name }) => name))].toSorted()] as const
    })
  )
  // Each missing route has two ends. The end that lacks more routes is the one to look at.
  const countOf = (name: string) => lacking.get(name)?.length ?? 0
  return [...lacking].flatMap(([name, others]) => {
    const equals = others.filter((other) => countOf(other) === others.length)
    const isWorst = others.length > 0 && others.every((other) => countOf(other) <= others.length)
    if (!isWorst || equals.some((other) => name >= other)) return []
    const one = running.find((server) => server.name === name)
    const areOpen = running.every(
      (other) => one?.advertised.includes(other.address) === true || !others.includes(other.name)
    )
    return areOpen
      ? deadRoute([name, ...equals], namesOf(others))
      : noRoute([name, ...equals], `${name} has no route to ${namesOf(others)}`)
  })
}

/** The servers that have routes only to those that have reported. */
const withoutOtherRoutes = ({ entry, system }: Look): ReadonlyArray<string> => {
  const near = (system?.servers ?? []).filter(({ server }) => server.cluster === entry?.cluster)
  return near.flatMap(({ data, server }) => ((data.remotes ?? Infinity) < near.length ? [server.name] : []))
}

/** The servers that run, and that the entry has no route to. */
const unrouted = (survey: Look): ReadonlyArray<string> =>
  withoutOtherRoutes(survey).includes(survey.entry?.server_name ?? "") ? unreported(survey) : []

/** Where the servers advertise nothing. */
const strays = (survey: Look): ReadonlyArray<Finding> => {
  const { contacts, entry } = survey
  return unrouted(survey)
    .filter((name) =>
      contacts.some(({ info }) => info?.server_name === name && info.cluster === entry?.cluster)
    )
    .map((name) =>
      noRoute([name], `${name} has no route to ${namesOf(withoutOtherRoutes(survey).toSorted())}`)
    )
}

const tooFewRoutes = ({ system }: Look): ReadonlyArray<Finding> => {
  const all = system?.servers ?? []
  const names = all
    .filter(
      ({ data, server }) =>
        (data.remotes ?? Infinity) < all.filter((other) => other.server.cluster === server.cluster).length - 1
    )
    .map(({ server }) => server.name)
    .toSorted()
  return names.length === 0 || new Set(names).size < names.length
    ? []
    : [noRoute(names, `routes to other servers are missing at ${names.join(", ")}`)]
}

/** Servers without a meta leader cannot tell whether the others are down, or have a leader without them. */
export const isolation = (
  survey: Look,
  members: ReadonlyArray<EngineMember>,
  meta: Asset | undefined
): Finding | undefined => {
  const words = withoutLeader(survey, members) ?? outnumbered(survey, meta)
  const names = members.map(({ name }) => name)
  return (
    words && {
      code: "nats.isolated",
      level: "outage",
      members: names,
      cause: "unknown",
      impairs: "view",
      ...words
    }
  )
}

const withoutLeader = (survey: Look, members: ReadonlyArray<EngineMember>) => {
  const { entry, streams, system } = survey
  const isLed =
    system?.jetStream.some(({ data, server }) => data.meta_cluster?.leader === server.name) ?? false
  if (entry?.cluster === undefined || !("failure" in streams) || isLed) return undefined
  return (
    apart(survey, entry) ?? (streams.failure === "noMetaLeader" ? alone(survey, entry, members) : undefined)
  )
}

/** Routes whose packets are dropped stay open for a while, and a former meta leader still lists the streams. */
const outnumbered = (survey: Look, meta: Asset | undefined) => {
  const near = (survey.system?.jetStream ?? []).map(({ server }) => server.name)
  const far = unreported(survey)
  const isInTouch =
    meta?.leader !== undefined &&
    (far.includes(meta.leader) || meta.peers.some((peer) => far.includes(peer.name) && isHeard(peer)))
  return meta?.kind !== "group" || far.length <= near.length || isInTouch
    ? undefined
    : {
        summary: `${namesOf(far)} run, but their reports do not reach ${namesOf(near)}, so this is only that side's view`,
        remedy: `check the network between the two sides, and run check at ${far[0]}`
      }
}

const compare = "compare the cluster blocks, and check the routes' certificates and the network"

const apart = (survey: Look, { cluster }: ServerInfo) => {
  const [near, far] = [(survey.system?.jetStream ?? []).map(({ server }) => server.name), unrouted(survey)]
  const other = survey.contacts.find(({ info }) => far.includes(info?.server_name ?? ""))
  const theirs = other?.info?.cluster ?? "not set"
  return (
    other && {
      summary: `there is no meta leader at ${namesOf(near)}, and no route from there to the running ${namesOf(far)}${theirs === cluster ? "" : `, whose cluster.name is ${theirs}, not ${cluster}`}`,
      remedy: `${theirs === cluster ? compare : "give them all the same cluster.name"}; for the other side's view, check ${other.address}`
    }
  )
}

const alone = (
  { system }: Look,
  { connect_urls, server_name: name }: ServerInfo,
  members: ReadonlyArray<EngineMember>
) => {
  const remotes = system?.servers.find(({ server }) => server.name === name)?.data.remotes
  return (remotes === 0 || connect_urls?.length === 1) &&
    members.every((one) => one.name === name || one.silence?.cause === "unknown")
    ? {
        summary: `${name} has no meta leader and no route to any other server, so this is only its own view`,
        remedy: `if the others are down, start them; if they run, check at their address, ${compare}`
      }
    : undefined
}

const leafNodes = ({ system }: Look): ReadonlyArray<Finding> =>
  (system?.servers ?? [])
    .filter(({ data }) => (data.leafnodes ?? Infinity) < (data.leaf?.remotes ?? []).length)
    .map(({ server: { name } }) => ({
      code: "nats.leafDown",
      level: "problem",
      members: [name],
      // Remote clients would not reach a group that it came to lead.
      impairs: "copy",
      summary: `${name} is not connected to all of its leaf node remotes`,
      remedy: "its log says why; meanwhile have it step down from the streams and consumers that it leads"
    }))

const slowConsumers = ({ system }: Look): ReadonlyArray<Finding> =>
  (system?.servers ?? [])
    .filter(({ data }) => (data.slow_consumers ?? 0) > 0)
    .map(({ data, server: { name } }) => ({
      code: "nats.slowConsumers",
      level: "note",
      members: [name],
      summary:
        (data.slow_consumer_stats?.routes ?? 0) > 0
          ? `since it started, ${name} has had more to send over a route than the network or the other server could take`
          : `since it started, ${name} has had slow consumers, which lose messages`,
      remedy: "its log names the connections"
    }))
