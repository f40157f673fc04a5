/** What is wrong with JetStream as a whole, or on one server. */
import type { EngineMember, Finding } from "../../../EngineReading.ts"
import type { ListFailure, Listing } from "../NatsSurvey.ts"
import {
  type Asset,
  hasUncertainVoters,
  hasUnreportedConsumers,
  holdersOf,
  isDurable,
  metaSizeOf,
  nameOf,
  unreported
} from "./assets.ts"
import { errorsOf, healthFindings, isAboutOff } from "./healthFindings.ts"
import type { Look } from "./Look.ts"
import { unnamedContacts } from "./servers.ts"
import { graceMillis, millisOf, namesOf, perStream, subjectOf } from "./streamFindings.ts"

/** JetStream drops all waiting API requests once 10,000 wait. */
const pendingMax = 5000

/** The findings about the servers and the API. A `later` survey tells whether a failed health check lasts. */
export const clusterFindings = (
  survey: Look,
  members: ReadonlyArray<EngineMember>,
  assets: ReadonlyArray<Asset>,
  later: Look | undefined
): ReadonlyArray<Finding> => [
  ...("failure" in survey.streams ? apiFindings(survey, survey.streams, members, assets) : []),
  ...unlistedConsumers(survey, members),
  ...silentAssets(survey, members, assets),
  ...unreportedConsumers(survey, members, assets),
  ...orphans(survey, assets),
  ...[...new Set([...withoutJetStream(survey, members), ...maybeTurnedOff(survey)])].map((name): Finding => ({
    code: "nats.jetStreamOff",
    level: "problem",
    members: [name],
    summary: `${name} runs with JetStream turned off, so its copies do not serve`,
    remedy:
      "mend what its log names, and restart it: a server turns JetStream off when its disk is full or cannot be written, when it was removed, or when it has no jetstream block"
  })),
  ...renamedServers(survey, members, assets),
  ...outsiders(survey, members),
  ...duplicateNames(survey),
  ...otherDomains(survey),
  ...backlog(survey),
  ...noStreams(survey, assets),
  ...healthFindings(survey, later)
]

/** The members that run, but not JetStream. */
export const withoutJetStream = ({ contacts, system }: Look, members: ReadonlyArray<EngineMember>) =>
  members
    .filter(({ name, silence }) => {
      const report = system?.jetStream.find(({ server }) => server.name === name)
      const info = contacts.find((contact) => contact.info?.server_name === name)?.info
      return (
        silence === undefined &&
        (report ? report.data.disabled === true : info !== undefined && info.jetstream !== true)
      )
    })
    .map(({ name }) => name)

/** Without a list, only the system account shows which servers should run JetStream. */
const maybeTurnedOff = (survey: Look): ReadonlyArray<string> =>
  "failure" in survey.streams
    ? routedServers(survey)
        .filter(({ jetstream }) => jetstream !== true)
        .map(({ server_name }) => server_name)
        .filter((name) => survey.system === undefined || errorsOf(survey, name).some(isAboutOff))
    : []

const apiFindings = (
  survey: Look,
  { detail, failure }: ListFailure,
  members: ReadonlyArray<EngineMember>,
  assets: ReadonlyArray<Asset>
): ReadonlyArray<Finding> => {
  const meta = assets.find(({ kind }) => kind === "group")
  const about = { level: "outage", members: [] } as const
  // The diagnosis of the group `meta` says more.
  if (meta !== undefined && meta.leader === undefined && !hasUncertainVoters(survey, meta)) return []
  if (failure === "noMetaLeader") {
    const running = members.flatMap(({ name, silence }) => (silence === undefined ? [name] : []))
    const size = metaSizeOf(survey)
    const dead = [...survey.deadRoutes, ...unnamedContacts(survey, members)].map(({ address }) => address)
    return [
      {
        ...about,
        code: "nats.noMetaLeader",
        summary: `there is no meta leader at ${namesOf(running)}, so no stream or consumer can be listed or created${size > running.length ? `; the meta group expects ${size} servers` : ""}`,
        remedy:
          dead.length > 0
            ? `nothing answers at ${namesOf(dead)}: start or check the servers there, or correct these addresses`
            : "an election needs a majority of all servers that were never removed: start those that are missing; if they run, check at their address, and compare the cluster blocks"
      }
    ]
  }
  if (failure === "noJetStream")
    return [
      { ...about, code: "nats.noJetStream", summary: `JetStream does not serve this account (${detail})` }
    ]
  // A stream without a leader is reported as an outage of its own. A silent server explains nothing: only the list shows what it held alone.
  const isExplained = meta !== undefined && assets.some(({ leader }) => leader === undefined)
  return failure === "forbidden" || isExplained
    ? []
    : [
        {
          ...about,
          code: "nats.noList",
          summary: "JetStream does not list the streams in time",
          remedy:
            meta?.leader === undefined
              ? "check that a majority of the servers run and reach each other, and that none hangs"
              : `the meta leader ${meta.leader} collects that list from the streams' leaders, so check its load, and its routes to them`
        }
      ]
}

const unlistedConsumers = (
  { consumers }: Look,
  members: ReadonlyArray<EngineMember>
): ReadonlyArray<Finding> => {
  const failed = Map.groupBy(consumers, ([, listing]) => "failure" in listing && listing.failure)
  const streams = (failed.get("noAnswer") ?? []).map(([stream]) => stream)
  if (streams.length > 0)
    return [
      {
        code: "nats.noList",
        level: "outage",
        members: [],
        summary: `${subjectOf("stream", streams)} not listing consumers in time`,
        remedy: "JetStream waits for every consumer's leader, so check that the consumers' servers run"
      }
    ]
  if (!failed.has("noTime")) return []
  return [
    {
      code: "nats.noList",
      level: "note",
      members: members.map(({ name }) => name),
      impairs: "view",
      summary: "there was no time to list the consumers of all streams",
      remedy: "give Coterie the system account, which shows them all at once"
    }
  ]
}

/** Where a stream's consumers could not be listed, only their count shows that some are missing. */
const unreportedConsumers = (
  { consumers, streams }: Look,
  members: ReadonlyArray<EngineMember>,
  assets: ReadonlyArray<Asset>
): ReadonlyArray<Finding> => {
  const gone = members.flatMap(({ isReachedByPeers, name }) => (isReachedByPeers === false ? [name] : []))
  if (gone.length === 0 || !("found" in streams)) return []
  const listed = new Map(streams.found.map((stream) => [stream.config.name, stream]))
  return perStream(assets, (_, asset) => {
    const holders = holdersOf(asset).filter((name) => gone.includes(name))
    const [stream, reports] = [listed.get(asset.name), asset.copies?.map(({ held }) => held)]
    return stream === undefined ||
      reports === undefined ||
      holders.length === 0 ||
      consumers.has(asset.name) ||
      !hasUnreportedConsumers(stream, reports)
      ? undefined
      : {
          code: "nats.noAnswer",
          level: "problem",
          predicate: "missing consumers that no answering server holds",
          remedy: `bring back ${namesOf(holders)}; only if that is impossible, create these consumers anew`
        }
  })
}

const silentAssets = (
  survey: Look,
  members: ReadonlyArray<EngineMember>,
  assets: ReadonlyArray<Asset>
): ReadonlyArray<Finding> => {
  const { consumers, streams } = survey
  const apart = new Set([...withoutJetStream(survey, members), ...unreported(survey)])
  const absent = members.flatMap(({ name, silence }) =>
    silence !== undefined || apart.has(name) ? [name] : []
  )
  const remedy =
    absent.length > 0
      ? `bring back ${namesOf(absent)}, which may hold the only copies`
      : "start any server that is missing, and keep its data; if all run, their logs say why"
  const known = new Set(assets.map(({ kind, name }) => `${kind} ${name}`))
  const findingsOf = <A>(
    kind: string,
    listings: ReadonlyArray<readonly [string, Listing<A> | ListFailure]>,
    nameOf: (one: A) => string | ReadonlyArray<never>
  ): ReadonlyArray<Finding> => {
    const found = listings.flatMap(([prefix, listing]) =>
      "found" in listing ? [{ prefix, ...listing }] : []
    )
    const unsupported = found.flatMap(({ prefix, ...listing }) =>
      Object.entries(listing.unsupported).map(([name, reason]) => ({ name: prefix + name, reason }))
    )
    // One that is listed without any server is no asset either.
    const silent = found
      .flatMap(({ prefix, ...listing }) =>
        [...listing.silent, ...listing.found.flatMap(nameOf)].map((name) => prefix + name)
      )
      .filter((name) => !known.has(`${kind} ${name}`))
    const offline = [...Map.groupBy(unsupported, ({ reason }) => reason)].map(([reason, same]): Finding => {
      const names = same.map(({ name }) => name)
      const summary = `${subjectOf(kind, names)} offline (${reason})`
      return {
        code: "nats.unsupported",
        level: "outage",
        members: [],
        summary,
        remedy: "upgrade the servers again"
      }
    })
    if (silent.length === 0) return offline
    const summary = `${subjectOf(kind, silent)} not answering`
    // Naming a server that runs would hide the finding about its copies.
    const named = absent.filter((name) => !apart.has(name))
    return [...offline, { code: "nats.noAnswer", level: "outage", members: named, summary, remedy }]
  }
  return [
    ...findingsOf("stream", [["", streams]], ({ config }) => config.name),
    ...findingsOf(
      "consumer",
      [...consumers].map(([stream, listing]) => [`${stream}/`, listing] as const),
      (consumer) => (isDurable(consumer) ? nameOf(consumer) : [])
    )
  ]
}

/**
 * About 30 s after its start, a server deletes the streams that the meta group does not know. At any other time, a stream that is held but
 * not listed was created or deleted between the two answers.
 */
const orphans = (
  { account, streams, system }: Look,
  assets: ReadonlyArray<Asset>
): ReadonlyArray<Finding> => {
  if (account === undefined || !("found" in streams)) return []
  const listed = new Set([
    ...streams.found.map(({ config }) => config.name),
    ...streams.silent,
    ...Object.keys(streams.unsupported)
  ])
  const unlisted = assets.filter(
    ({ name, stream }) =>
      stream?.config.name === name &&
      stream.config.num_replicas === 1 &&
      (stream.state.messages ?? 0) > 0 &&
      !listed.has(name)
  )
  return (system?.servers ?? []).flatMap(({ data, server }): ReadonlyArray<Finding> => {
    const names = unlisted.filter(({ leader }) => leader === server.name).map(({ name }) => name)
    const isNew = millisOf(server.time) - millisOf(data.start) < 2 * graceMillis
    if (!isNew || names.length === 0) return []
    return [
      {
        code: "nats.orphaned",
        level: "outage",
        members: [server.name],
        summary: `${subjectOf("stream", names)} on ${server.name}, but unknown to the cluster, as after a server that ran alone has joined one; the server deletes such streams about 30 s after its start`,
        remedy: `to keep the messages, stop ${server.name} now, run it without its cluster block, and move them with nats stream backup and restore`
      }
    ]
  })
}

/** A new cluster looks the same as one that no longer finds its data. */
const noStreams = ({ streams, system }: Look, assets: ReadonlyArray<Asset>): ReadonlyArray<Finding> =>
  system === undefined ||
  !("found" in streams) ||
  streams.silent.length > 0 ||
  assets.some(({ kind }) => kind === "stream")
    ? []
    : [
        {
          code: "nats.noStreams",
          level: "note",
          members: [],
          summary: "no account has a stream",
          remedy:
            "if there were some, copy each store_dir before any restart, and check whether it, an account's name or system_account has changed"
        }
      ]

const renameDeletes =
  "a server that joins under a new name deletes its copies, and a stream that has lost them all needs a backup"

/** JetStream knows a server by its name. Under a new one it is no peer, or one without streams, and its old name stays behind as a voter that is down. */
const renamedServers = (
  survey: Look,
  members: ReadonlyArray<EngineMember>,
  assets: ReadonlyArray<Asset>
): ReadonlyArray<Finding> => {
  const [meta, ...held] = assets
  const size = metaSizeOf(survey)
  const missing = members.filter(({ silence }) => silence?.cause === "unknown").map(({ name }) => name)
  if (meta?.kind !== "group" || missing.length === 0 || size === 0) return []
  if (meta.leader === undefined)
    return members.length <= size
      ? []
      : [
          {
            code: "nats.renamed",
            level: "outage",
            members: missing,
            cause: "unknown",
            summary: `the meta group waits for ${missing.join(", ")}, while servers run that are not among its ${size} peers, as after a change of server_name`,
            remedy: `give the servers their former names, and keep their data folders; ${renameDeletes}`
          }
        ]
  const holders = new Set(held.flatMap(holdersOf))
  const empty = members.flatMap(({ name, silence }) =>
    silence === undefined && !holders.has(name) ? [name] : []
  )
  if (empty.length !== missing.length || !missing.every((name) => holders.has(name))) return []
  const summary = `streams wait for ${namesOf(missing)}, and have no copies on the running ${namesOf(empty)}`
  return [
    {
      code: "nats.renamed",
      level: "problem",
      members: missing,
      summary,
      remedy: `if a server_name has changed, change it back, and rename no further server; ${renameDeletes}`
    }
  ]
}

/** A server that was removed turns JetStream off. If it was down then, it comes back with JetStream on, and gets no copies. A new one joins within seconds. */
const outsiders = (survey: Look, members: ReadonlyArray<EngineMember>): ReadonlyArray<Finding> => {
  const running = routedServers(survey).flatMap(({ jetstream, server_name }) =>
    jetstream === true || errorsOf(survey, server_name).some(isAboutOff) ? [server_name] : []
  )
  const known = new Set([...members.map(({ name }) => name), ...maybeTurnedOff(survey)])
  return [...new Set(running)]
    .filter((name) => !known.has(name))
    .map((name) => ({
      code: "nats.notMember",
      level: "note",
      problemAfterMillis: graceMillis,
      members: [],
      summary: `${name} is set up for JetStream, but is not in the meta group, so it gets no copies`,
      remedy:
        "if it was removed, stop it; to bring it back, restart it with a new store_dir, at the earliest five minutes after its removal"
    }))
}

const routedServers = ({ contacts, entry }: Look) =>
  contacts.flatMap(({ info }) =>
    info?.cluster !== undefined && info.cluster === entry?.cluster ? [info] : []
  )

/** A request that names a domain reaches only the servers that have it. */
const otherDomains = (survey: Look): ReadonlyArray<Finding> => {
  const running = routedServers(survey).filter(({ jetstream }) => jetstream === true)
  const [, ...rare] = [...Map.groupBy(running, ({ domain }) => domain).values()].toSorted(
    (a, b) => b.length - a.length
  )
  return rare.flat().map(({ domain, server_name: name }) => ({
    code: "nats.otherDomain",
    level: "problem",
    members: [name],
    summary: `${name} has ${domain === undefined ? "no JetStream domain" : `the JetStream domain ${domain}`}, unlike other servers of its cluster`,
    remedy: "give them all the same jetstream.domain"
  }))
}

const duplicateNames = ({ contacts }: Look): ReadonlyArray<Finding> =>
  [...Map.groupBy(contacts, ({ info }) => info?.server_name)].flatMap(([name, same]) =>
    name === undefined || new Set(same.map(({ info }) => info?.server_id)).size < 2
      ? []
      : [
          {
            code: "nats.duplicateName",
            level: "problem",
            members: [name],
            impairs: "copy",
            summary: `several servers are called ${name}: ${namesOf(same.map(({ address }) => address))}`,
            remedy: "give each its own server_name, and the former one if it had one"
          } as const
        ]
  )

const backlog = ({ system }: Look): ReadonlyArray<Finding> =>
  (system?.jetStream ?? [])
    .filter(({ data }) => (data.meta_cluster?.pending ?? 0) > pendingMax)
    .map(({ server: { name } }) => ({
      code: "nats.apiBacklog",
      level: "problem",
      members: [name],
      summary: `over ${pendingMax} API requests wait at ${name}, which drops them all at its limit`,
      remedy: "find the clients that create or look up streams and consumers so often"
    }))
