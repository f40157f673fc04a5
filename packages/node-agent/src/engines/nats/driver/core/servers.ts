/** The servers of an inspection, and why some of them are not responding. */
import type { EngineMember, MemberSilence } from "@coterie/election"

import type { ServerInfo } from "../greeting.ts"
import type { Contact, NatsPoll } from "../NatsSurvey.ts"
import type { JetStreamReport } from "../reports.ts"
import { type Asset, holdersOf, isHeard } from "./assets.ts"
import { errorsOf, isAboutOff } from "./healthErrors.ts"
import { reportBy } from "./ownReports.ts"
import type { Poll } from "./Poll.ts"

/** A server at its limit of connections runs, and has a finding of its own. */
export const isFull = ({ silence }: Contact): boolean => /maximum connections/i.test(silence?.detail ?? "")

/** A server that only rejects us is still running. */
export const isRunning = ({ isReachedByPeers, silence }: EngineMember): boolean =>
  silence === undefined || isReachedByPeers === true || silence.cause === "login" || silence.cause === "certificate"

/** The contacts with the servers of this cluster that take clients. */
export const servingIn = (contacts: ReadonlyArray<Contact>, cluster: string | undefined) =>
  contacts.flatMap(({ address, info, silence }) =>
    info === undefined || silence !== undefined || info.cluster !== cluster ? [] : [{ address, info }]
  )

/** The greetings of the servers in the entry's cluster. */
export const routedServers = ({ contacts, entry }: Poll): ReadonlyArray<ServerInfo> =>
  contacts.flatMap(({ info }) => (info?.cluster !== undefined && info.cluster === entry?.cluster ? [info] : []))

/**
 * Whether no server is set up for JetStream. Servers that have turned it off still take its requests, and fail their
 * health check.
 */
export const isCoreNats = (poll: NatsPoll): boolean =>
  "failure" in poll.streams &&
  poll.streams.failure === "noJetStream" &&
  poll.remembered.size === 0 &&
  poll.contacts.every(({ info }) => info?.jetstream !== true) &&
  (poll.system?.jetStream ?? []).every(
    ({ data, server }) => data.disabled === true && !errorsOf(poll, server.name).some(isAboutOff)
  )

/** The members that run, but not JetStream. */
export const withoutJetStream = (
  { contacts, system }: Poll,
  members: ReadonlyArray<EngineMember>
): ReadonlyArray<string> =>
  members
    .filter(({ isOutOfReach, name, silence }) => {
      const report = reportBy(system?.jetStream, name)
      const info = contacts.find((contact) => contact.info?.server_name === name)?.info
      return (
        (silence === undefined || isOutOfReach === true) &&
        (report ? report.data.disabled === true : info !== undefined && info.jetstream !== true)
      )
    })
    .map(({ name }) => name)

/** The servers that run JetStream, or should, sorted by name. Where none should, all servers. */
export const membersOf = (poll: Poll, assets: ReadonlyArray<Asset>): ReadonlyArray<EngineMember> => {
  const heard = heardFrom(poll, assets)
  const members = namesOf(poll, assets).map((name) => memberOf(poll, name, heard.has(name)))
  return (outOfReach(poll, members, heard) ?? withUnnamed(poll, members)).toSorted((a, b) => (a.name < b.name ? -1 : 1))
}

/**
 * The members if only the address that was given answers, as through a forwarded port, and the cluster hears from
 * another server.
 */
const outOfReach = (
  { contacts: [given, ...others] }: Poll,
  members: ReadonlyArray<EngineMember>,
  heard: ReadonlySet<string>
): ReadonlyArray<EngineMember> | undefined => {
  const silence = others[0]?.silence
  const isHidden = ({ name }: EngineMember) => heard.has(name) && name !== given?.info?.server_name
  if (silence === undefined || others.some(({ info }) => info !== undefined) || !members.some(isHidden))
    return undefined
  return members.map((member) =>
    isHidden(member)
      ? { ...member, silence: member.silence ?? silence, isReachedByPeers: true, isOutOfReach: true }
      : member
  )
}

/**
 * The servers that have answered by way of the cluster. Without the system account, a leader's word counts, too. That
 * is up to 3 s old, so it does not count for a server that the cluster has stopped advertising, which it does as soon
 * as the route closes. The other clusters of a supercluster are never advertised.
 */
const heardFrom = ({ contacts, entry, system }: Poll, assets: ReadonlyArray<Asset>): ReadonlySet<string> => {
  if (system !== undefined) return new Set(system.jetStream.map(({ server }) => server.name))
  const areAllNamed = (entry?.connect_urls ?? []).length > 0 && contacts.every(({ info }) => info !== undefined)
  const isAdvertised = (name: string) => !areAllNamed || contacts.some(({ info }) => info?.server_name === name)
  return new Set(
    assets.flatMap(({ consumer, leader, peers, stream }) => {
      const isFar = (stream ?? consumer)?.cluster?.name !== entry?.cluster
      // Without a leader, the replica that has answered calls only itself current.
      const heard = peers.filter((peer) => (leader === undefined ? isFar && peer.current === true : isHeard(peer)))
      return [leader ?? [], heard.map(({ name }) => name).filter((name) => isFar || isAdvertised(name))].flat()
    })
  )
}

const namesOf = (poll: Poll, assets: ReadonlyArray<Asset>): ReadonlyArray<string> => {
  const { contacts, entry, remembered, system } = poll
  if (isCoreNats(poll)) {
    const greeted = [entry ?? [], routedServers(poll)].flat().map(({ server_name }) => server_name)
    return [...new Set([...greeted, ...(system?.jetStream ?? []).map(({ server }) => server.name)])]
  }
  const meta = assets.find(({ kind }) => kind === "group")
  // The meta leader knows who belongs, and who was removed.
  if (meta?.leader !== undefined) return holdersOf(meta)
  // Servers without a cluster have nothing to do with each other.
  const isOurs = ({ cluster, server_name }: ServerInfo) =>
    entry === undefined || (cluster === entry.cluster && (cluster !== undefined || server_name === entry.server_name))
  const running = contacts.flatMap(({ info }) => (info?.jetstream === true && isOurs(info) ? [info.server_name] : []))
  return [...new Set([...assets.flatMap(holdersOf), ...running, ...remembered.keys()])]
}

/** A server that has kept its name and data needs no removal to join again. */
const remedyFor = ({ cause }: MemberSilence, greeting: Contact["info"]) =>
  cause === "otherCluster" && greeting !== undefined
    ? {
        remedy:
          "back up any stream that was created on it meanwhile, give it the others' cluster.name and routes, and restart it"
      }
    : {}

const contactOf = (poll: Poll, name: string): Contact | undefined => {
  const { contacts, remembered } = poll
  const own = contacts.filter(({ info }) => info?.server_name === name)
  return (
    own.find(({ silence }) => silence === undefined) ??
    own[0] ??
    contacts.find(({ address }) => address === (remembered.get(name) ?? listeningAddress(poll, name)))
  )
}

const memberOf = (poll: Poll, name: string, isHeardFrom: boolean): EngineMember => {
  const { contacts, system } = poll
  const contact = contactOf(poll, name)
  const greeting = contacts.find(({ info }) => info?.server_name === name)?.info
  const { data, server } = reportBy(system?.jetStream, name) ?? {}
  const silence = silenceAt(poll, name, contact, isHeardFrom)
  return {
    name,
    address: contact?.address,
    host: hostOf(poll, name, contact),
    zone: zoneOf(server?.tags ?? []),
    version: server?.ver ?? greeting?.version,
    runId: server?.id ?? greeting?.server_id,
    ...storageOf(data),
    ...(greeting === undefined && server === undefined && isHeardFrom && { isReachedByPeers: true }),
    ...(silence && { silence, isReachedByPeers: isHeardFrom, ...remedyFor(silence, greeting) })
  }
}

/** Of its file and memory storage, the one that is nearer to its limit. */
const storageOf = (data: JetStreamReport["data"] | undefined): Pick<EngineMember, "storage"> => {
  const [fullest] = [
    { usedBytes: data?.storage ?? 0, limitBytes: data?.config?.max_storage ?? 0 },
    { usedBytes: data?.memory ?? 0, limitBytes: data?.config?.max_memory ?? 0 }
  ]
    .filter(({ limitBytes }) => limitBytes > 0)
    .toSorted((a, b) => b.usedBytes / b.limitBytes - a.usedBytes / a.limitBytes)
  return fullest === undefined ? {} : { storage: fullest }
}

/** The address that was given may be that of a proxy, which is not the server's host. */
const hostOf = (poll: Poll, name: string, contact: Contact | undefined): string | undefined => {
  const advertised = contact?.info?.connect_urls
  if (contact !== undefined && (advertised === undefined || advertised.includes(contact.address))) return undefined
  const direct = poll.contacts.find(
    ({ address, info }) => info?.server_name === name && advertised?.includes(address) === true
  )
  return direct === undefined ? listeningHost(poll, name) : URL.parse(`tcp://${direct.address}`)?.hostname
}

const silenceAt = (
  { entry }: Poll,
  name: string,
  contact: Contact | undefined,
  isHeardFrom: boolean
): MemberSilence | undefined => {
  if (contact === undefined)
    return isHeardFrom ? undefined : { cause: "unknown", detail: "the other servers do not hear from it" }
  const { info, silence } = contact
  if (info !== undefined && entry !== undefined && info.cluster !== entry.cluster && !isHeardFrom)
    return {
      cause: "otherCluster",
      detail: `its cluster is ${info.cluster ?? "not set"}, ${entry.cluster === undefined ? `while ${entry.server_name} runs alone` : `not ${entry.cluster}`}`
    }
  if (info !== undefined && info.server_name !== name)
    return isHeardFrom ? undefined : { cause: "staleAddress", detail: `${info.server_name} answers there` }
  return isFull(contact) ? undefined : silence
}

/**
 * A server that hangs does not say its name, and one that is dead is no longer advertised. An address at which nothing
 * answers belongs to the server that is missing, if there is only one of each. With several, they share the cause if
 * they agree on it.
 */
const withUnnamed = (poll: Poll, members: ReadonlyArray<EngineMember>): ReadonlyArray<EngineMember> => {
  const addressless = members.filter(({ address }) => address === undefined)
  const down = addressless.filter(({ silence }) => silence !== undefined)
  // The address may as well be that of a server that only its clients cannot reach.
  const isAmbiguous = down.length < addressless.length && addressless.length > 1
  const unnamed = isAmbiguous ? [] : unnamedContacts(poll, members)
  const missing = unnamed.length > 0 ? addressless : down
  const dead = unnamed.length > 0 ? unnamed : poll.deadRoutes
  const [first] = dead
  if (first?.silence === undefined || dead.length !== missing.length) return members
  if (dead.some(({ silence }) => silence?.cause !== first.silence?.cause)) return members
  const host = URL.parse(`tcp://${first.address.replace(/^\w+:\/\//, "")}`)?.hostname
  const place = dead.length > 1 ? {} : unnamed.length > 0 ? { address: first.address } : { host }
  const silence = unnamed.length > 0 ? first.silence : { ...first.silence, isOfPeerPort: true }
  return members.map((member) =>
    missing.includes(member) ? { ...member, ...place, silence, isReachedByPeers: member.silence === undefined } : member
  )
}

/** The advertised addresses at which nothing answers, and that belong to no known server. */
export const unnamedContacts = ({ contacts }: Poll, members: ReadonlyArray<EngineMember>): ReadonlyArray<Contact> =>
  contacts.filter(({ address, info }) => info === undefined && !members.some((member) => member.address === address))

const listeningAddress = ({ system }: Poll, name: string): string | undefined => {
  const data = reportBy(system?.servers, name)?.data
  return data && `${data.host}:${data.port}`
}

const listeningHost = ({ system }: Poll, name: string): string | undefined => {
  const host = reportBy(system?.servers, name)?.data.host
  return host === "0.0.0.0" || host === "::" ? undefined : host
}

/** NATS has no zones of its own; its manual uses the tag `az:NAME`. */
const zoneOf = (tags: ReadonlyArray<string>): string | undefined =>
  tags.map((tag) => /^(?:az|zone):(.+)$/i.exec(tag)?.[1]).find((zone) => zone !== undefined)

/** The servers that are unreachable, and whose address is not known. */
export const missingServers = (members: ReadonlyArray<EngineMember>): ReadonlyArray<string> =>
  members.flatMap(({ address, name, silence }) => (address === undefined && silence?.cause === "unknown" ? [name] : []))
