/** Servers that run, but are not the members that JetStream expects. */
import { type Detection, rule, type Rule } from "@coterie/election/rules"

import { holdersOf, metaSizeOf } from "../assets.ts"
import type { NatsFacts } from "../facts.ts"
import { errorsOf, isAboutOff } from "../healthErrors.ts"
import { reportBy } from "../ownReports.ts"
import { routedServers } from "../servers.ts"
import { graceMillis, millisOf } from "../times.ts"
import { namesOf, subjectOf } from "../words.ts"

/** Without a list, only the system account shows which servers should run JetStream. */
const maybeTurnedOff = (facts: NatsFacts): ReadonlyArray<string> =>
  "failure" in facts.streams && !facts.isCore
    ? routedServers(facts)
        .filter(({ jetstream }) => jetstream !== true)
        .map(({ server_name }) => server_name)
        .filter((name) => facts.system === undefined || errorsOf(facts, name).some(isAboutOff))
    : []

const jetStreamOff = rule({
  code: "nats.jetStreamOff",
  level: "problem",
  explains: ["copy.cutOff", "copy.behind"],
  detect: (facts: NatsFacts) =>
    [...new Set([...facts.turnedOff, ...maybeTurnedOff(facts)])].map((name) => ({ members: [name] })),
  summary: ({ members }) => `${namesOf(members)} runs with JetStream turned off, so its replicas are unavailable`,
  remedy:
    "fix the error in its log, and restart it: a server turns JetStream off when its disk is full or cannot be written, when it was removed, or when it has no jetstream block",
  page: {
    meaning:
      "A member of the JetStream cluster runs without JetStream, so its replicas are unavailable. A server turns JetStream off when its disk is full or cannot be written, when it was removed, or when it has no `jetstream` block.",
    seen: "Its greeting or its `JSZ` says so.",
    remedy: "Read its log, free its disk or restore the block, and restart it."
  }
})

const renameDeletes =
  "a server that joins under a new name deletes its replicas, and a stream that has lost them all needs a backup"

/** Under a new name a server is no peer, or one without streams, and its old name stays behind as a voter that is down. */
const findRenamed = (facts: NatsFacts): ReadonlyArray<Detection & { readonly empty?: ReadonlyArray<string> }> => {
  const { assets, members, meta } = facts
  const size = metaSizeOf(facts)
  const missing = members.flatMap(({ isReachedByPeers, name, silence }) =>
    silence?.cause === "unknown" && isReachedByPeers !== true ? [name] : []
  )
  if (meta === undefined || missing.length === 0 || size === 0) return []
  if (meta.leader === undefined)
    return members.length > size ? [{ members: missing, level: "outage", cause: "unknown" }] : []
  const holders = new Set(assets.filter((asset) => asset !== meta).flatMap(holdersOf))
  const empty = members.flatMap(({ name, silence }) => (silence === undefined && !holders.has(name) ? [name] : []))
  return empty.length === missing.length && missing.every((name) => holders.has(name))
    ? [{ members: missing, empty }]
    : []
}

const renamed = rule({
  code: "nats.renamed",
  level: "problem",
  detect: findRenamed,
  summary: ({ empty, members }, facts) =>
    empty === undefined
      ? `the meta group waits for ${namesOf(members)}, while servers run that are not among its ${metaSizeOf(facts)} peers`
      : `streams wait for ${namesOf(members)}, and have no replicas on the running ${namesOf(empty)}`,
  remedy: `if a server_name has changed, change it back, keep the data directories, and rename no further server; ${renameDeletes}`,
  page: {
    meaning:
      "Groups wait for names that no server has, while servers run under other names. JetStream knows a server only by its `server_name`. This is an outage if the meta group has no leader.",
    seen: "`JSZ` shows more servers than the meta group's `cluster_size`, or as many servers without replicas as there are missing ones. That needs the system account.",
    remedy: `Give each server its former name, and keep its data directory. Rename no further server: ${renameDeletes}.`
  }
})

const duplicateName = rule({
  code: "nats.duplicateName",
  level: "problem",
  impairs: "copy",
  explains: ["copy.cutOff", "copy.behind"],
  detect: ({ contacts }: NatsFacts) =>
    [...Map.groupBy(contacts, ({ info }) => info?.server_name)].flatMap(([name, same]) =>
      name === undefined || new Set(same.map(({ info }) => info?.server_id)).size < 2
        ? []
        : [{ members: [name], addresses: same.map(({ address }) => address) }]
    ),
  summary: ({ addresses, members }) => `several servers are called ${namesOf(members)}: ${namesOf(addresses)}`,
  remedy: "give each its own server_name, and the former one if it had one",
  page: {
    meaning: "Two servers have the same `server_name`, so JetStream takes them for one peer.",
    seen: "Their greetings have the same name and different ids. They have no route to each other, so give both addresses.",
    remedy: "Give each server its own name, and the former one if it had one."
  }
})

/** Containers have their own files, and show that by listening at the same address and port. */
const findSharedStores = ({ members, system }: NatsFacts) => {
  const servers = members.flatMap(({ address, host = URL.parse(`tcp://${address ?? ""}`)?.hostname, name }) => {
    const directory = reportBy(system?.jetStream, name)?.data.config?.store_dir
    const varz = reportBy(system?.servers, name)?.data
    const ports = [varz?.port, varz?.cluster.cluster_port]
    return host === undefined || host === "" || directory?.startsWith("/") !== true
      ? []
      : [{ name, host, directory, ports }]
  })
  return [...Map.groupBy(servers, ({ directory, host }) => `${host} ${directory}`).values()]
    .filter((same) => same.length > 1 && new Set(same.flatMap(({ ports }) => ports)).size === 2 * same.length)
    .map((same) => ({ members: same.map(({ name }) => name), subject: same[0]?.directory }))
}

const sharedStore = rule({
  code: "nats.sharedStore",
  level: "problem",
  atStop: "unsafe",
  isWaivable: true,
  impairs: "copy",
  explains: ["copy.cutOff", "copy.behind"],
  detect: findSharedStores,
  summary: ({ members, subject }) => `${namesOf(members)} store their data in the same directory, ${subject}`,
  remedy: "back up the streams, then give each server its own store_dir",
  page: {
    meaning:
      "Servers on one host have the same `store_dir`, so they overwrite each other's files. That is the default when none is set.",
    seen: "`JSZ` shows the same absolute path for servers that listen on different ports of one host. That needs the system account. Containers on the host's network look the same, although each has its own files; mute the finding for them.",
    remedy: "Back up the streams with `nats stream backup`. Then give each server its own `store_dir`, and restart it."
  }
})

const notMember = rule({
  code: "nats.notMember",
  level: "problem",
  lasts: graceMillis,
  detect: (facts: NatsFacts) => {
    const known = new Set([...facts.members.map(({ name }) => name), ...maybeTurnedOff(facts)])
    const running = routedServers(facts)
      .filter(({ jetstream, server_name }) => jetstream === true || errorsOf(facts, server_name).some(isAboutOff))
      .map(({ server_name }) => server_name)
    return [...new Set(running)].filter((name) => !known.has(name)).map((subject) => ({ members: [], subject }))
  },
  summary: ({ subject }) => `${subject} is set up for JetStream, but is not in the meta group, so it gets no replicas`,
  remedy:
    "if it was removed, stop it; to bring it back, restart it with a new store_dir, at the earliest five minutes after its removal",
  page: {
    meaning:
      "A server is set up for JetStream and has routes to the others, but is not in the meta group. A new server joins within seconds. One that was removed stays outside, even if it was down then and has come back with JetStream on.",
    seen: "The others advertise it, but the meta leader does not list it in `JSZ`. That needs the system account.",
    remedy:
      "If it was removed, stop it. To bring it back, restart it with a new `store_dir`, at the earliest five minutes after its removal."
  }
})

const othersUnknown = rule({
  code: "nats.othersUnknown",
  level: "note",
  explainsAll: ["host.singlePointOfFailure"],
  detect: ({ contacts, entry, isolation, members, system }: NatsFacts) =>
    entry?.cluster !== undefined && members.length === 1 && contacts.length === 1 && (system ?? isolation) === undefined
      ? [{ members: [entry.server_name], cluster: entry.cluster }]
      : [],
  summary: ({ cluster, members }) =>
    `${namesOf(members)} advertises no other server of its cluster ${cluster}, so only it was checked`,
  remedy: "give every server's address",
  page: {
    meaning:
      "The server belongs to a cluster, but Coterie knows no other server. They may be down, or the cluster may have `no_advertise`.",
    seen: "Its greeting names a cluster and no other address, and no stream has a replica elsewhere.",
    remedy: "Give every server's address, or the system account."
  }
})

/**
 * A server that has run longer has deleted its orphans. A stream that it holds was then created or deleted between the
 * two answers.
 */
const orphanMillis = 60_000

const findOrphans = ({ account, assets, streams, system }: NatsFacts) => {
  const started = (system?.servers ?? []).filter(
    ({ data, server }) => millisOf(server.time) - millisOf(data.start) < orphanMillis
  )
  if (started.length === 0 || account === undefined || !("found" in streams)) return []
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
  return started.flatMap(({ server }) => {
    const names = unlisted.filter(({ leader }) => leader === server.name).map(({ name }) => name)
    return names.length === 0 ? [] : [{ members: [server.name], names }]
  })
}

const orphaned = rule({
  code: "nats.orphaned",
  level: "outage",
  detect: findOrphans,
  summary: ({ members, names }) =>
    `${subjectOf("stream", names)} unknown to the cluster, and will be deleted about 30 s after ${namesOf(members)} started`,
  remedy: ({ members }) =>
    `to keep the messages, stop ${namesOf(members)} now, run it without its cluster block, and move them with nats stream backup and restore`,
  page: {
    meaning:
      "A server has just started with a stream that the meta group does not know, as when a server that ran alone joins a cluster. It deletes such streams about 30 s after its start.",
    seen: "The server reports the stream in `JSZ`, but the account's list lacks it. That needs the system account.",
    remedy:
      "Stop the server at once. Run it without its `cluster` block, and move the messages with `nats stream backup` and `nats stream restore`."
  }
})

export const membershipRules: ReadonlyArray<Rule<NatsFacts>> = [
  orphaned,
  jetStreamOff,
  renamed,
  notMember,
  duplicateName,
  sharedStore,
  othersUnknown
]
