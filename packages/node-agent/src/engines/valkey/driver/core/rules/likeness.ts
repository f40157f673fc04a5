/**
 * Servers that should be alike. Settings, users and modules are not replicated, so a difference shows only after the
 * next failover.
 */
import { differences, fewOf, rule } from "@coterie/election/rules"

import { evictsAsPrimary, replicasNeededBy } from "../facts/limits.ts"
import { type Answer, answers, countOf, fieldOf, type ServerFacts, type Shard } from "../facts/serverFacts.ts"
import { lackOf } from "../userAccess.ts"

/** The settings that decide what clients meet at a new primary. */
const comparedIn = (answer: Answer) => ({
  appendonly: fieldOf(answer, "aof_enabled"),
  maxclients: fieldOf(answer, "maxclients"),
  maxmemory: String(answer.summary.maxBytes ?? 0),
  "maxmemory-policy": fieldOf(answer, "maxmemory_policy"),
  "min-replicas-to-write": answer.settings?.["min-replicas-to-write"],
  "notify-keyspace-events": answer.settings?.["notify-keyspace-events"],
  "proto-max-bulk-len": answer.settings?.["proto-max-bulk-len"]
})

/**
 * What the replica would do as the primary, with today's data and clients. Every rolling change makes servers differ,
 * so only this is a problem.
 */
const harmOf = (setting: string, replica: Answer, { primary: { answer: primary }, replicas }: Shard) => {
  if (primary === undefined) return undefined
  if (setting === "maxclients" && countOf(replica, "maxclients") < countOf(primary, "connected_clients"))
    return "refuse clients"
  if (setting === "min-replicas-to-write" && replicasNeededBy(replica) > replicas.length) return "refuse writes"
  return setting.startsWith("maxmemory") && evictsAsPrimary(replica) && !evictsAsPrimary(primary)
    ? "evict keys"
    : undefined
}

const unlikeTheirPrimary = (shard: Shard) => {
  const servers = [shard.primary, ...shard.replicas].filter(answers)
  return differences(servers.map(({ answer, name }) => ({ name, settings: comparedIn(answer) }))).flatMap(
    ({ setting, sides }) => {
      const others = sides.filter(({ members }) => !members.includes(shard.primary.name))
      return others.length === sides.length
        ? []
        : servers
            .filter(({ name }) => others.some(({ members }) => members.includes(name)))
            .map(({ answer, name }) => ({ name, setting, harm: harmOf(setting, answer, shard) }))
    }
  )
}

const settingsDiffer = rule({
  code: "valkey.settingsDiffer",
  level: "note",
  detect: ({ shards }: ServerFacts) =>
    [...Map.groupBy(shards.flatMap(unlikeTheirPrimary), ({ setting }) => setting)].flatMap(([subject, all]) =>
      [...Map.groupBy(all, ({ harm }) => harm)].map(([harm, same]) => ({
        members: same.map(({ name }) => name),
        subject,
        harm,
        level: harm === undefined ? ("note" as const) : ("problem" as const),
        impairs: harm === undefined ? undefined : ("copy" as const),
        isWaivable: harm !== "evict keys"
      }))
    ),
  summary: ({ harm, members, subject }) =>
    harm === undefined
      ? `${subject} on ${fewOf(members)} differs from that of the primary`
      : `${fewOf(members)} would ${harm} after a failover, because ${subject} differs from the primary's`,
  remedy: ({ subject }) =>
    `compare CONFIG GET ${subject} within each shard, correct it with CONFIG SET, and run CONFIG REWRITE`,
  page: {
    meaning:
      "A replica has another setting than its primary, so clients would meet other limits after a failover. That is a note, because every rolling change makes servers differ. It is a problem if the replica would evict keys, or refuse writes or clients, with today's data and connections.",
    seen: "Coterie compares `appendonly`, `maxclients`, `maxmemory`, `maxmemory-policy` and `min-replicas-to-write`. `coterie check` adds `notify-keyspace-events` and `proto-max-bulk-len`. The last three need `+config|get`.",
    remedy: "Give the servers of a shard the same value with `CONFIG SET`, and keep it with `CONFIG REWRITE`."
  }
})

/** One case for all servers that lack the same things. */
const byWhatTheyLack = (
  servers: ReadonlyArray<{ readonly name: string; readonly lacks: ReadonlyArray<string> }>,
  noun: string
) =>
  [
    ...Map.groupBy(
      servers.filter(({ lacks }) => lacks.length > 0),
      ({ lacks }) => `${noun}${lacks.length === 1 ? "" : "s"} ${fewOf(lacks.toSorted())}`
    )
  ].map(([missing, same]) => ({ members: same.map(({ name }) => name), missing }))

const missingUser = rule({
  code: "valkey.missingUser",
  level: "problem",
  isWaivable: true,
  impairs: "copy",
  detect: ({ answering, shards }: ServerFacts) => {
    const lists = shards.flatMap(({ primary }) => (primary.answer?.users ? [primary.answer.users] : []))
    // A user of single servers may be meant for them alone.
    const common = [...Map.groupBy(lists.flat(), (user) => user)].flatMap(([user, same]) =>
      2 * same.length > lists.length ? [user] : []
    )
    return byWhatTheyLack(
      answering.map(({ answer: { users = common }, name }) => ({
        name,
        lacks: common.filter((user) => !users.includes(user))
      })),
      "user"
    )
  },
  summary: ({ members, missing }) => `the ${missing} cannot log in at ${fewOf(members)}`,
  remedy:
    "users are not replicated: copy the rules from ACL LIST on a primary with ACL SETUSER, and keep them with ACL SAVE or CONFIG REWRITE",
  page: {
    meaning:
      "A server lacks an ACL user that most primaries have. Users are not replicated, so the server refuses that user's clients, at the latest after a failover.",
    seen: "`coterie check` compares the names in `ACL USERS`, which needs `+acl|users`.",
    remedy:
      "Copy the user's line of `ACL LIST` from a primary with `ACL SETUSER`, and keep it with `ACL SAVE` or `CONFIG REWRITE`."
  }
})

/** Redis 7.0 lists a user's commands in a form of its own. */
const rewritesRules = ({ summary }: Answer): boolean => summary.version.startsWith("Redis 7.0.")

const usersUnlikeThePrimarys = ({ primary: { answer: primary }, replicas }: Shard) =>
  replicas.filter(answers).flatMap(({ answer, name }) =>
    Object.entries(primary?.access ?? {}).flatMap(([user, wanted]) => {
      const own = answer.access?.[user]
      const lack = own && primary && lackOf(own, wanted, rewritesRules(answer) === rewritesRules(primary))
      return lack === undefined ? [] : [{ name, subject: `${lack} that the user ${user} has` }]
    })
  )

const userDiffers = rule({
  code: "valkey.userDiffers",
  level: "problem",
  impairs: "copy",
  isWaivable: true,
  detect: ({ shards }: ServerFacts) =>
    [...Map.groupBy(shards.flatMap(usersUnlikeThePrimarys), ({ subject }) => subject)].map(([subject, same]) => ({
      members: same.map(({ name }) => name),
      subject
    })),
  summary: ({ members, subject }) =>
    `${fewOf(members)} ${members.length === 1 ? "lacks" : "lack"} a ${subject} on the primary, so a failover may lock its clients out`,
  remedy:
    "users are not replicated: copy the user's rules from ACL LIST on the primary with ACL SETUSER, and keep them with ACL SAVE or CONFIG REWRITE",
  page: {
    meaning:
      "On a replica, an ACL user is off, or lacks a password or a permission that it has on the primary. Users are not replicated, so the replica would refuse that user's clients after a failover.",
    seen: "`coterie check` compares the rules in `ACL LIST`, which needs `+acl|list`. Without that, it compares only `requirepass`. It does not notice when different rules grant the same.",
    remedy:
      "Copy the user's line of `ACL LIST` from the primary with `ACL SETUSER`, and keep it with `ACL SAVE` or `CONFIG REWRITE`."
  }
})

const missingModule = rule({
  code: "valkey.missingModule",
  level: "problem",
  impairs: "copy",
  detect: ({ shards }: ServerFacts) =>
    byWhatTheyLack(
      shards.flatMap(({ primary, replicas }) =>
        replicas.filter(answers).map(({ answer, name }) => ({
          name,
          lacks: primary.answer?.modules?.filter((module) => answer.modules?.includes(module) === false) ?? []
        }))
      ),
      "module"
    ),
  summary: ({ members, missing }) => `the primary's ${missing} would be missing on ${fewOf(members)} after a failover`,
  remedy: "load the same modules on every server of a shard, with loadmodule",
  page: {
    meaning:
      "A replica lacks a module that its primary has. It cannot load that module's data, and would refuse its commands after a failover.",
    seen: "`INFO` lists the modules of each server.",
    remedy:
      "Add `loadmodule` to the replica's configuration, and restart it. To remove a module, begin with `MODULE UNLOAD` on the primary."
  }
})

const mixedVersions = rule({
  code: "valkey.mixedVersions",
  level: "note",
  detect: ({ answering }: ServerFacts) =>
    differences(answering.map(({ answer, name }) => ({ name, settings: { version: answer.summary.version } }))).map(
      ({ sides }) => ({
        members: [],
        versions: sides.map(({ value }) => value).toSorted()
      })
    ),
  summary: ({ versions }) => `the servers run different versions: ${fewOf(versions)}`,
  remedy: "upgrade replicas before their primaries",
  page: {
    meaning:
      "The servers run different versions, as they do during an upgrade. A server may not be able to read the snapshots of a newer one.",
    seen: "`INFO` shows the version of each server.",
    remedy: "Finish the upgrade, replicas before their primaries."
  }
})

export const likenessRules = [settingsDiffer, missingUser, userDiffers, missingModule, mixedVersions]
