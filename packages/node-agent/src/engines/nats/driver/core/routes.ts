/** Which servers lack routes. NATS forwards a message over one route only, so each server needs a route to every other. */
import type { EngineMember } from "@coterie/election"

import type { NatsPoll } from "../NatsSurvey.ts"
import { type Asset, isHeard, unreported } from "./assets.ts"
import { reportBy } from "./ownReports.ts"
import { servingIn } from "./servers.ts"

/** Routes that do not work. */
export interface RouteGap {
  /** The servers to look at, the worst first. */
  readonly members: ReadonlyArray<string>
  /** The servers that the first does not reach. Empty if only the number of its routes is known. */
  readonly others: ReadonlyArray<string>
  /** The routes are listed, but carry nothing. */
  readonly areOpen?: boolean
}

/** The servers that were asked are cut off, and cannot tell whether the others are down or have a leader without them. */
export interface Isolation {
  readonly near: ReadonlyArray<string>
  /** Those that are known to run on the other side. */
  readonly far: ReadonlyArray<string>
  /** The routes to them are still listed. */
  readonly areOpen?: boolean
}

/** From the best evidence that there is. */
export const routeGapsOf = (poll: NatsPoll): ReadonlyArray<RouteGap> =>
  [missingRoutes, strays, tooFewRoutes].map((find) => find(poll)).find(({ length }) => length > 0) ?? []

/**
 * The ids of the servers that hear another one, and are heard by it. Only their missing replies prove something: after
 * a reload of its configuration, a server misses roll calls over routes that work.
 */
export const inTouch = ({ heardBy = new Map() }: NatsPoll): ReadonlyArray<string> =>
  [...heardBy].flatMap(([id, heard]) =>
    [...heardBy].some(([other, theirs]) => other !== id && heard.has(other) && theirs.has(id)) ? [id] : []
  )

/**
 * A server advertises the client addresses of exactly those servers that it has a route to. A listed route may still
 * carry nothing.
 */
const missingRoutes = (poll: NatsPoll): ReadonlyArray<RouteGap> => {
  const { contacts, entry, heardBy } = poll
  const running = servingIn(contacts, entry?.cluster).map(({ address, info }) => ({
    address,
    id: info.server_id,
    name: info.server_name,
    advertised: info.connect_urls ?? []
  }))
  type Server = (typeof running)[number]
  const isUnlisted = (one: Server, other: Server) =>
    [one, other].every(({ address, advertised }) => advertised.includes(address)) &&
    !one.advertised.includes(other.address)
  const isUnheard = (one: Server, other: Server) => heardBy?.get(one.id)?.has(other.id) === false
  const witnesses = inTouch(poll)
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
    return { members: [name, ...equals], others, areOpen }
  })
}

/** The servers that have routes only to those that have reported. */
const withoutOtherRoutes = ({ entry, system }: NatsPoll): ReadonlyArray<string> => {
  const near = (system?.servers ?? []).filter(({ server }) => server.cluster === entry?.cluster)
  return near.flatMap(({ data, server }) => ((data.remotes ?? Infinity) < near.length ? [server.name] : []))
}

/** The servers that run, and that the entry has no route to. */
const unrouted = (poll: NatsPoll): ReadonlyArray<string> =>
  withoutOtherRoutes(poll).includes(poll.entry?.server_name ?? "") ? unreported(poll) : []

/** Where the servers advertise nothing. */
const strays = (poll: NatsPoll): ReadonlyArray<RouteGap> => {
  const { contacts, entry } = poll
  return unrouted(poll)
    .filter((name) => contacts.some(({ info }) => info?.server_name === name && info.cluster === entry?.cluster))
    .map((name) => ({ members: [name], others: withoutOtherRoutes(poll) }))
}

const tooFewRoutes = ({ system }: NatsPoll): ReadonlyArray<RouteGap> => {
  const all = system?.servers ?? []
  const members = all
    .filter(
      ({ data, server }) =>
        (data.remotes ?? Infinity) < all.filter((other) => other.server.cluster === server.cluster).length - 1
    )
    .map(({ server }) => server.name)
    .toSorted()
  return members.length === 0 || new Set(members).size < members.length ? [] : [{ members, others: [] }]
}

/** Undefined if the poll shows the majority's view. */
export const isolationOf = (
  poll: NatsPoll,
  members: ReadonlyArray<EngineMember>,
  meta: Asset | undefined
): Isolation | undefined => withoutLeader(poll, members) ?? outnumbered(poll, meta) ?? unheard(poll, members)

const reported = ({ system }: NatsPoll): ReadonlyArray<string> =>
  (system?.jetStream ?? []).map(({ server }) => server.name)

const withoutLeader = (poll: NatsPoll, members: ReadonlyArray<EngineMember>): Isolation | undefined => {
  const { entry, streams, system } = poll
  const isLed = system?.jetStream.some(({ data, server }) => data.meta_cluster?.leader === server.name)
  if (entry?.cluster === undefined || !("failure" in streams) || isLed === true) return undefined
  const far = unrouted(poll)
  if (far.length > 0) return { near: reported(poll), far }
  const { connect_urls, server_name: name } = entry
  const remotes = reportBy(system?.servers, name)?.data.remotes
  const isAlone =
    (remotes === 0 || connect_urls?.length === 1) &&
    members.every((one) => one.name === name || one.silence?.cause === "unknown")
  return isAlone && streams.failure === "noMetaLeader" ? { near: [name], far } : undefined
}

/** Routes whose packets are dropped stay open for a while, and a former meta leader still lists the streams. */
const outnumbered = (poll: NatsPoll, meta: Asset | undefined): Isolation | undefined => {
  const near = reported(poll)
  const far = unreported(poll)
  const isInTouch =
    meta?.leader !== undefined &&
    (far.includes(meta.leader) || meta.peers.some((peer) => far.includes(peer.name) && isHeard(peer)))
  return meta === undefined || far.length <= near.length || isInTouch ? undefined : { near, far, areOpen: true }
}

/** Just after a cut, a former leader still counts its followers as active, but the roll call already goes unanswered. */
const unheard = (poll: NatsPoll, members: ReadonlyArray<EngineMember>): Isolation | undefined => {
  const gap = missingRoutes(poll).find(({ members: [worst] }) => worst === poll.entry?.server_name)
  return gap?.areOpen === true && 2 * gap.others.length > members.length
    ? { near: gap.members.slice(0, 1), far: gap.others, areOpen: true }
    : undefined
}
