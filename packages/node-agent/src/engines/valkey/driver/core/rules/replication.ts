/** Replicas whose data is not current, and servers that could not become replicas. */
import { fewOf, plural, rule } from "@coterie/election/rules"

import { replicasNeededBy } from "../facts/limits.ts"
import { isLinked, shareHistory } from "../facts/replication.ts"
import {
  type Answering,
  answers,
  countOf,
  moment,
  namesOf,
  type ServerFacts,
  type Shard
} from "../facts/serverFacts.ts"
import { serverCommand } from "../valkeyCommands.ts"
import { dialsTlsInPlain, loginSetting, syncFaultOf } from "./syncFaults.ts"

/** The start of a remedy that makes the replica copy this primary. */
export const beforeSync = ({ answer: primary }: Answering, { answer: replica }: Answering): string =>
  replica.summary.keys > 2 * primary.summary.keys && !shareHistory(primary, replica)
    ? "back it up first, because its primary has far fewer keys and a sync would drop the rest; "
    : ""

// One code for all causes: a replica that fails passes through several, and the finding must keep its age.
const replicaNotInSync = rule({
  code: "valkey.replicaNotInSync",
  level: "problem",
  lasts: moment,
  explains: ["copy.cutOff", "copy.behind"],
  detect: ({ client, shards }: ServerFacts) =>
    shards.flatMap(({ primary, replicas }) =>
      replicas.filter(answers).flatMap((replica) => {
        if (!answers(primary) || replica.primaryId !== primary.id) return []
        const fault = syncFaultOf({ primary, replicas }, replica, client)
        return fault === undefined ? [] : [{ ...fault, members: [replica.name], primary, replica }]
      })
    ),
  summary: ({ primary, replica, symptom }) => `replica ${replica.name} of ${primary.name} ${symptom}`,
  remedy: ({ advice, primary, replica }) => beforeSync(primary, replica) + advice,
  page: {
    meaning:
      "A replica's data is not current, so it cannot take over without losing writes. It cannot authenticate, is too old for its primary, never finishes a full sync, receives nothing, has lost keys, or replicates from another server. During a full sync, agents allow it 30 s, plus 1 s for each 10 MB.",
    seen: "`INFO` shows the link, the offsets and the number of keys in each database. The primary's counts of errors and full syncs, read twice, show the cause.",
    remedy:
      "The finding names the remedy for its cause, such as correcting `primaryauth` or raising `client-output-buffer-limit`. If the replica has far more keys than its primary, back it up first."
  }
})

const tooFewReplicas = rule({
  code: "valkey.tooFewReplicas",
  level: "outage",
  detect: ({ shards }: ServerFacts) =>
    shards
      .map(({ primary }) => primary)
      .filter(answers)
      .map((primary) => ({
        members: [primary.name],
        primary,
        needed: replicasNeededBy(primary.answer),
        good: countOf(primary.answer, "min_slaves_good_slaves")
      }))
      .filter(({ good, needed }) => good < needed),
  summary: ({ needed, primary }) =>
    `${primary.name} refuses writes (NOREPLICAS): min-replicas-to-write demands ${plural(needed, "replica")} in sync`,
  remedy: "bring its replicas back, or accept writes with fewer replicas",
  command: ({ good, primary }, { client }) =>
    serverCommand(client, primary, `CONFIG SET min-replicas-to-write ${good}`),
  page: {
    meaning: "A primary has fewer replicas in sync than `min-replicas-to-write` demands, so it refuses writes.",
    seen: "`INFO` shows how many replicas are in sync, and the setting shows how many are needed.",
    remedy: "Bring the replicas back, or lower the setting to accept writes with fewer replicas."
  }
})

const hasSet = ({ answer }: Answering, secret: string): boolean => answer.settings?.[secret] === "set"

/**
 * What a server lacks in order to follow another of its shard. A replica that fails now is not in sync, which is the
 * finding.
 */
const rejoinFaults = ({ primary, replicas }: Shard) => {
  const servers = [primary, ...replicas].filter(answers)
  return servers
    .filter((server) => replicas.length > 0 && (server === primary || isLinked(server.answer)))
    .flatMap((server) => {
      if (dialsTlsInPlain(server.answer)) return [{ server, lacks: "tls-replication", isCertain: true }]
      if (server.answer.settings?.["masterauth"] !== "unset") return []
      const others = servers.filter((other) => other !== server)
      // An ACL may demand a login too. A replica that follows with one is a sign of that.
      const isExpected =
        server === primary && others.some((other) => isLinked(other.answer) && hasSet(other, "masterauth"))
      const isCertain = others.some((other) => hasSet(other, "requirepass"))
      return isCertain || isExpected ? [{ server, lacks: loginSetting(server.answer, "auth"), isCertain }] : []
    })
}

const cannotRejoin = rule({
  code: "valkey.cannotRejoin",
  level: "problem",
  isWaivable: true,
  blocksRejoin: true,
  detect: ({ shards }: ServerFacts) =>
    [...Map.groupBy(shards.flatMap(rejoinFaults), ({ lacks }) => lacks)].map(([subject, same]) => ({
      members: namesOf(same.map(({ server }) => server)),
      subject,
      level: same.some(({ isCertain }) => isCertain) ? ("problem" as const) : ("note" as const)
    })),
  summary: ({ level, members, subject }) =>
    `without ${subject}, ${fewOf(members)} ${level === "note" ? "may not be able to" : "could not"} replicate after a failover`,
  remedy: ({ subject }) =>
    `set ${subject === "tls-replication" ? "tls-replication yes" : "the replication credentials"} on every server, primaries included, and keep it with CONFIG REWRITE`,
  page: {
    meaning:
      "A server works now, but could not follow another server of its shard after a failover or a restart. It has no replication credentials though the others require them, or it would connect to their TLS port without TLS. It is only a note if no server has `requirepass`, because an ACL may still admit it without credentials.",
    seen: "`coterie check` reads whether `primaryauth` and `requirepass` are set, and keeps neither value. That needs `+config|get`. A wrong password shows only when it is used. The servers don't check the names in each other's certificates.",
    remedy:
      "Set `primaryauth` and `primaryuser` (on Redis `masterauth` and `masteruser`), or `tls-replication yes`, on every server. Keep the change with `CONFIG REWRITE`."
  }
})

export const replicationRules = [replicaNotInSync, tooFewReplicas, cannotRejoin]
