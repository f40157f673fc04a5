/**
 * What keeps a failover from working, or makes one lose data. The rules about a server and about replication are those
 * of a Cluster.
 */
import {
  type Detection,
  differences,
  fewOf,
  listed,
  plural,
  quorumSize,
  rule,
  type Rule
} from "@coterie/election/rules"

import { voteCommand } from "../../../valkey/driver/core/aclLog.ts"
import { answers, fieldOf, moment } from "../../../valkey/driver/core/facts/serverFacts.ts"
import { serverRules } from "../../../valkey/driver/core/rules/allRules.ts"
import { failsPeers } from "../../../valkey/driver/core/rules/peerFailures.ts"
import { sharedFiles } from "../../../valkey/driver/core/rules/sharedFiles.ts"
import { type Group, instanceIn, isAt, membersOf, priorityOf, renamedAt, type SentinelFacts } from "./facts.ts"
import { isUnreached, missedBy, refusedVoter, votesNeeded } from "./vote.ts"

/** Sentinels hear of each other's news, and reconnect, within this many ms. */
const gossip = 5000

const inWatched = <Case>({ isOutOfReach, shards }: SentinelFacts, detect: (group: Group) => ReadonlyArray<Case>) =>
  shards
    .filter(({ views }) => views.length > 0 && !isOutOfReach)
    .flatMap((group) => detect(group).map((found) => Object.assign({ group, subject: group.name }, found)))

const unwatched = rule({
  code: "sentinel.unwatched",
  level: "note",
  explains: ["host.singlePointOfFailure"],
  detect: ({ sentinels: found, shards, unheard }: SentinelFacts) =>
    shards
      .filter(({ sentinels }) => sentinels.length === 0 && unheard === undefined)
      // Once some Sentinels are found, nobody listens for those of another primary.
      .filter(({ primary }) => found.length === 0 || fieldOf(primary.answer, "pubsub_channels") === "0")
      .map((group) => ({ members: [group.primary.name], group })),
  summary: ({ group: { primary, replicas } }) =>
    replicas.length === 0
      ? `${primary.name} is a single server, so nothing takes over if it stops`
      : `no Sentinel watches ${primary.name}, so no replica takes over if it stops`,
  page: {
    meaning:
      "No Sentinel watches a primary, so nothing replaces it when it stops. Its restart is downtime. Sentinels that have all stopped look the same to `check`.",
    seen: "No client of the servers listens on the channel `__sentinel__:hello`.",
    remedy: "If you need a failover, run a replica and three Sentinels, on separate hosts."
  }
})

const tooFew = rule({
  code: "sentinel.tooFew",
  level: "problem",
  explainsAll: ["group.noQuorum"],
  detect: (facts: SentinelFacts) =>
    inWatched(facts, (group) => {
      const needed = votesNeeded(group)
      const count = group.sentinels.length
      const level = needed > count ? ("problem" as const) : ("note" as const)
      return needed < count ? [] : [{ members: [], needed, count, level }]
    }),
  summary: ({ count, group, needed }) =>
    `a failover of ${group.name} needs ${plural(needed, "Sentinel")}, and ${needed > count ? `only ${count} ${count === 1 ? "is" : "are"} known` : "there is none to spare"}`,
  remedy: ({ count, group }) =>
    count < 3
      ? "run three Sentinels, on separate hosts"
      : `run SENTINEL SET ${group.name} quorum ${quorumSize(count)} on each Sentinel`,
  page: {
    meaning:
      "A failover needs both `quorum` and a majority of all known Sentinels. If that is more than there are, it can never happen. If it takes all of them, this is a note.",
    seen: "`SENTINEL MASTERS` shows the quorum, and `SENTINEL SENTINELS` the known Sentinels.",
    remedy: "Run at least three Sentinels, and set `quorum` to a majority of them."
  }
})

const noCandidate = rule({
  code: "sentinel.noCandidate",
  level: "problem",
  detect: (facts: SentinelFacts) =>
    inWatched(facts, (group) =>
      group.replicas.every((replica) => priorityOf(group, replica) === 0)
        ? [{ members: membersOf(group).map(({ name }) => name) }]
        : []
    ),
  summary: ({ group: { name, replicas } }) =>
    `the Sentinels could not fail ${name} over: ${replicas.length === 0 ? "it has no replica" : "every replica has replica-priority 0"}`,
  remedy: ({ group }) => (group.replicas.length === 0 ? "add a replica" : "give a replica a replica-priority above 0"),
  page: {
    meaning: "The Sentinels have no replica that they may promote.",
    seen: "The primary has no replica, or `INFO` shows priority 0 on each.",
    remedy: "Add a replica, or set `replica-priority` above 0 on one, and keep it with `CONFIG REWRITE`."
  }
})

const closedServers = (group: Group) => {
  const closed = membersOf(group).flatMap((server) => {
    const user = server.answer?.sentinelUser
    const isClosed = user !== undefined && user.lacks.length > 0 && priorityOf(group, server) !== 0
    return isClosed ? [{ server: server.name, ...user }] : []
  })
  const permissions = [...new Set(closed.flatMap(({ lacks }) => lacks))].toSorted().join(" ")
  const members = closed.map(({ server }) => server)
  return closed.slice(0, 1).map(({ name }) => ({ members, permissions, user: name, step: "promote", role: "server" }))
}

const closedVoters = ({ sentinels }: SentinelFacts) =>
  [...Map.groupBy(sentinels, refusedVoter)].flatMap(([user, same]) =>
    user === undefined
      ? []
      : {
          members: same.map(({ address }) => address),
          subject: user,
          explainsAll: ["group.noQuorum"],
          permissions: `+${voteCommand}`,
          user,
          step: "get the vote of",
          role: "Sentinel"
        }
  )

const cannotPromote = rule({
  code: "sentinel.cannotPromote",
  level: "problem",
  impairs: "copy",
  detect: (facts: SentinelFacts) => [...inWatched(facts, closedServers), ...closedVoters(facts)],
  summary: ({ members, permissions, step, user }) =>
    `the Sentinels could not ${step} ${fewOf(members)}: their user ${user} lacks ${permissions}`,
  remedy: ({ permissions, role, user }) =>
    `run ACL SETUSER ${user} ${permissions} on every ${role}, and add it to their configuration`,
  page: {
    meaning:
      "The Sentinels' user lacks a permission that a failover takes. On a server, the promotion then times out, because it is one transaction. On a Sentinel, the others cannot ask for its vote.",
    seen: "`coterie check` finds the user with `CLIENT LIST`, and tries the commands with `ACL DRYRUN`. That needs `+client|list +acl|dryrun`, on the servers and on the Sentinels.",
    remedy:
      "Grant the Sentinels' user `+multi +slaveof +config|rewrite +client|kill +exec` on every server, and `+sentinel|is-master-down-by-addr` on every Sentinel."
  }
})

const commandRenamed = rule({
  code: "sentinel.commandRenamed",
  level: "note",
  detect: (facts: SentinelFacts) =>
    inWatched(facts, (group) => {
      const commands = renamedAt(membersOf(group))
      const members = membersOf(group).flatMap((server) => (renamedAt([server]).length > 0 ? [server.name] : []))
      return commands.length === 0 ? [] : [{ members, commands }]
    }),
  summary: ({ commands, group, members }) =>
    `${listed(commands)} ${commands.length === 1 ? "is" : "are"} renamed on ${fewOf(members)}, so a failover of ${group.name} works only if the Sentinels were told`,
  remedy: ({ commands, group }) =>
    `restrict commands with ACLs instead, or run SENTINEL SET ${group.name} rename-command ${commands[0]} NEW-NAME on each Sentinel`,
  page: {
    meaning:
      "A server has renamed or disabled a command with which Sentinels promote a replica. Unless they know the new name, every failover times out. Sentinels don't show which names they know, so stopping or handing over the primary needs `--accept-unchecked`.",
    seen: "The server does not know `CONFIG`, `SLAVEOF`, `CLIENT`, `MULTI` or `EXEC`.",
    remedy:
      "Restrict commands with ACLs instead of `rename-command`, or tell each Sentinel the new name with `SENTINEL SET name rename-command`."
  }
})

interface Disagreement extends Detection {
  readonly fault: string
  readonly remedy: string
}

const otherPrimaries = ({ name, primary, views }: Group): ReadonlyArray<Disagreement> => {
  const stale = views.filter((view) => !isAt(primary, view.primary.address))
  if (stale.length === 0) return []
  const members = stale.map(({ of }) => of.address)
  const named = [...new Set(stale.map((view) => view.primary.address))]
  return [
    {
      members,
      fault: `the primary of ${name}: ${listed(named)} at ${fewOf(members)}, and ${primary.name} elsewhere`,
      remedy: `check the network between the Sentinels; to correct one, run SENTINEL REMOVE ${name} there, and monitor ${primary.name} again`
    }
  ]
}

/** Sentinels never forget a replica, so they take it back when its address is reused in another group. */
const claimedTwice = ({ answering, claims, servers, shards }: SentinelFacts): ReadonlyArray<Disagreement> =>
  answering.flatMap((server) => {
    const primaries = new Map([
      ...claims
        .filter((claim) => isAt(server, claim.server))
        .map(({ group, primary }) => [group, servers.find((one) => isAt(one, primary))?.name ?? primary] as const),
      ...shards
        .filter(({ views }) => views.some((view) => instanceIn(view, server) !== undefined))
        .map(({ name, primary }) => [name, primary.name] as const)
    ])
    if (new Set(primaries.values()).size < 2) return []
    return {
      members: [server.name],
      lasts: 0,
      impairs: "copy" as const,
      explains: ["copy.cutOff", "copy.behind", "valkey.replicaNotInSync"],
      fault: `${server.name}: it belongs to ${listed([...primaries.keys()].toSorted())}, so it may be promoted with another group's data`,
      remedy:
        "make it a replica of the right primary; at once, run SENTINEL RESET for the other group on each of that group's Sentinels"
    }
  })

const disagree = rule({
  code: "sentinel.disagree",
  level: "problem",
  lasts: gossip,
  detect: (facts: SentinelFacts) => [...inWatched(facts, otherPrimaries), ...claimedTwice(facts)],
  summary: ({ fault }) => `the Sentinels disagree on ${fault}`,
  remedy: ({ remedy }) => remedy,
  page: {
    meaning:
      "Sentinels name different primaries, so clients may write to a server whose data will be dropped. That is normal for a moment after a failover. Or two groups claim the same server, as when an address is reused, and their Sentinels keep taking it from each other.",
    seen: "`SENTINEL MASTERS` at each Sentinel. The primary with the highest `config-epoch` counts. If a server has more listeners than known Sentinels, `coterie check` reads the groups' names from their hello messages.",
    remedy:
      "Check the network between the Sentinels. To correct one, run `SENTINEL REMOVE` and `SENTINEL MONITOR` there, and repeat its other settings. To make a group forget a server, run `SENTINEL RESET` on each of its Sentinels while the server follows its right primary."
  }
})

const secondPrimary = rule({
  code: "sentinel.secondPrimary",
  level: "problem",
  lasts: moment,
  explains: ["copy.cutOff"],
  detect: (facts: SentinelFacts) =>
    inWatched(facts, ({ primary, replicas }) =>
      answers(primary) && primary.primaryId === undefined
        ? replicas
            .filter((server) => answers(server) && server.primaryId === undefined)
            .map(({ name }) => ({ members: [name], name }))
        : []
    ),
  summary: ({ group, name }) =>
    `${name} acts as a second primary of ${group.name}, so what clients write to it will be lost`,
  remedy: ({ group }) =>
    `keep clients away from it; the Sentinels make it a replica of ${group.primary.name} once they reach it, which drops its data`,
  page: {
    meaning:
      "A server that should be a replica accepts writes. A former primary does that until the Sentinels reach it, and for about 10 s more.",
    seen: "`INFO` shows the role of a primary, and the Sentinels name another server.",
    remedy:
      "Keep clients away from it, and save what they wrote there. Then let the Sentinels reach it, or run `REPLICAOF` on it."
  }
})

const cutOff = rule({
  code: "sentinel.cutOff",
  level: "problem",
  lasts: gossip,
  detect: (facts: SentinelFacts) =>
    inWatched(facts, (group) =>
      [...membersOf(group), ...group.sentinels].flatMap((member) => {
        const found = (what: string) => [{ members: [member.address], what }]
        if (isUnreached(group, member)) return found(`the Sentinels of ${group.name} cannot reach ${member.address}`)
        if ("primaryId" in member || member.answer === undefined) return []
        if (!group.views.some(({ of }) => of === member))
          return found(`the Sentinel ${member.address} no longer watches ${group.name}`)
        const missed = missedBy(group, member)
        return missed.length === 0 ? [] : found(`the Sentinel ${member.address} cannot reach ${fewOf(missed)}`)
      })
    ),
  summary: ({ what }) => what,
  remedy: "check the network between them, and monitor, auth-user, auth-pass and sentinel-pass on the Sentinels",
  page: {
    meaning:
      "A member runs, but Sentinels cannot reach it or log in to it. They don't promote such a replica, and a Sentinel that is cut off cannot take part in a failover.",
    seen: "The member answers Coterie, and a Sentinel marks it `s_down` or `disconnected`, or does not know it.",
    remedy:
      "Check the network and the announced addresses. Compare `monitor`, `auth-user`, `auth-pass` and `sentinel-pass` on the Sentinels."
  }
})

const duplicateId = rule({
  code: "sentinel.duplicateId",
  level: "problem",
  explainsAll: ["sentinel.cutOff", "sentinel.tooFew", "group.noQuorum"],
  detect: ({ sentinels }: SentinelFacts) =>
    [...Map.groupBy(sentinels, ({ answer }) => answer?.id)]
      .filter(([id, same]) => id !== undefined && same.length > 1)
      .map(([, same]) => ({ members: same.map(({ address }) => address) })),
  summary: ({ members }) => `the Sentinels ${fewOf(members)} have the same id, so they count as one in a failover`,
  remedy:
    "on all but one, stop the Sentinel, delete the line sentinel myid from its file, and start it; then run SENTINEL RESET * on each Sentinel, 30 s apart",
  page: {
    meaning:
      "A Sentinel was set up from a copy of another's file. The two ignore each other, and the others take them for one Sentinel that keeps changing its address.",
    seen: "Two processes give the same reply to `SENTINEL MYID`.",
    remedy:
      "Stop one of them, delete `sentinel myid` from its file, and start it. Then run `SENTINEL RESET *` on each Sentinel, 30 s apart."
  }
})

const tilt = rule({
  code: "sentinel.tilt",
  level: "problem",
  lasts: 45_000,
  detect: ({ sentinels }: SentinelFacts) =>
    sentinels.filter(({ answer }) => answer?.isTilted === true).map(({ address }) => ({ members: [address], address })),
  summary: ({ address }) => `the Sentinel ${address} is in TILT mode, and takes no action`,
  remedy: "it ends 30 s after the last stall; if it persists, check the host's clock, processor and disk",
  page: {
    meaning: "A Sentinel was stalled, or its clock jumped. It starts no failover for the next 30 s.",
    seen: "`INFO` shows `sentinel_tilt:1`.",
    remedy: "Wait. If it lasts more than a minute, check the clock, the processor and the disk of its host."
  }
})

const settingsDiffer = rule({
  code: "sentinel.settingsDiffer",
  level: "note",
  detect: (facts: SentinelFacts) =>
    inWatched(facts, ({ views }) => {
      const found = differences(
        views.map(({ downAfterMillis, of, quorum }) => ({
          name: of.address,
          settings: { quorum: String(quorum), "down-after-milliseconds": String(downAfterMillis) }
        }))
      )
      const members = [...new Set(found.flatMap(({ odd }) => odd))]
      return found.length === 0 ? [] : [{ members, settings: found.map(({ setting }) => setting) }]
    }),
  summary: ({ group, settings }) => `the Sentinels of ${group.name} differ in ${listed(settings)}`,
  remedy: "Sentinels don't share their settings: run SENTINEL SET on each",
  page: {
    meaning: "Sentinels have different settings for one primary, so a failover depends on which of them remain.",
    seen: "Coterie compares `quorum` and `down-after-milliseconds` in `SENTINEL MASTERS`.",
    remedy: "Run the same `SENTINEL SET` on each Sentinel."
  }
})

/** The primaries of one Sentinel are unrelated, so servers are compared only within a group. */
const inEachGroup = (shared: (typeof serverRules)[number]): Rule<SentinelFacts> => ({
  ...shared,
  find: ({ client, shards }) =>
    shards.flatMap((group) => {
      const servers = membersOf(group)
      return shared.find({ client, servers, answering: servers.filter(answers), shards: [group] })
    })
})

/** The rules for servers outside a Cluster, and for their Sentinels. */
export const sentinelRules: ReadonlyArray<Rule<SentinelFacts>> = [
  duplicateId,
  secondPrimary,
  disagree,
  tooFew,
  noCandidate,
  cannotPromote,
  cutOff,
  tilt,
  ...serverRules.map(inEachGroup),
  failsPeers,
  sharedFiles,
  commandRenamed,
  settingsDiffer,
  unwatched
]
