/**
 * These rules report a tenant's limit and CA. None of them holds a restart back, because one tenant must not stop the
 * work on all.
 */
import { fewOf, formatBytes, type Rule, rule, shellLine } from "@coterie/election/rules"

import { isSuspended } from "../../model/core/groupSettings.ts"
import type { Round } from "../../scheduler/core/Round.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import { raiseLimit } from "../../state/core/holds.ts"
import { usageOf } from "../../tenants/core/limits.ts"

const eachThat = (fits: (group: CoordinatedGroup) => boolean) => (round: Round) =>
  [...round.cluster.groups.values()]
    .filter(fits)
    .map((status) => ({ members: [], subject: `group ${status.group}`, status }))

const limitOf = ({ registered }: CoordinatedGroup) => formatBytes(registered?.tenancy?.maxBytes ?? 0)

const suspended = rule({
  code: "replicas.suspended",
  level: "problem",
  atStop: "tolerated",
  detect: eachThat(({ registered }) => isSuspended(registered)),
  summary: ({ status, subject }) => `${subject} is suspended, because it has exceeded its limit of ${limitOf(status)}`,
  remedy: ({ status }) => `${raiseLimit(status.group)}, or restore or delete the group`,
  page: {
    meaning:
      "The group's replicas are stopped, so that it cannot fill the disks of the other groups. They keep their data and their seats, and its backups do not expire. It is neither repaired nor moved.",
    seen: "The database of one of its replicas has exceeded `--max-size`, on an engine that has no quota.",
    remedy:
      "Raise the limit with `coterie group set`, which resumes the group; the tenant can then delete data. Or restore a smaller backup, or delete the group."
  }
})

const nearLimit = rule({
  code: "replicas.nearLimit",
  level: "note",
  atStop: "tolerated",
  detect: eachThat((group) => {
    const { maxBytes = Infinity, sizeBytes = 0 } = usageOf(group)
    return sizeBytes >= 0.8 * maxBytes && !isSuspended(group.registered)
  }),
  summary: ({ status, subject }) => `${subject} has used more than 80 % of its limit of ${limitOf(status)}`,
  remedy: ({ status }) => raiseLimit(status.group),
  page: {
    meaning: "At its limit, a group of etcd refuses writes, and one of rqlite is suspended.",
    seen: "The group's largest running replica counts: the database file of etcd, or the size that rqlite reports.",
    remedy:
      "Raise the limit with `coterie group set`. Deleting data does not free space at once. etcd needs a compaction and a defragmentation. rqlite needs a `VACUUM`."
  }
})

/** What the hosts say about the group's current CA. */
const aboutCa = (fact: "caExpiry" | "caProblem", { registered, replicas }: CoordinatedGroup) =>
  replicas.find((one) => one[fact] !== undefined && one.tenancy?.clientCa === registered?.tenancy?.clientCa)?.[fact]

const caExpires = rule({
  code: "replicas.clientCaExpires",
  level: "note",
  atStop: "tolerated",
  detect: eachThat((group) => aboutCa("caExpiry", group) !== undefined),
  summary: ({ status, subject }) => `a CA of ${subject} is valid only until ${aboutCa("caExpiry", status)}`,
  remedy: ({ status }) => `replace it with ${shellLine(["coterie", "group", "set", status.group])} --client-ca FILE`,
  page: {
    meaning: "Once the CA has expired, the group refuses its tenant's clients.",
    seen: "A certificate in the group's `--client-ca` expires within 30 days.",
    remedy: "Give the group a new CA with `coterie group set`, and run `coterie restart`."
  }
})

const caUnsafe = rule({
  code: "replicas.clientCaUnsafe",
  level: "problem",
  atStop: "tolerated",
  detect: eachThat((group) => aboutCa("caProblem", group) !== undefined),
  summary: ({ status, subject }) => `in ${subject}, ${aboutCa("caProblem", status)}`,
  remedy: ({ status }) =>
    `give the group another CA with ${shellLine(["coterie", "group", "set", status.group])} --client-ca FILE`,
  page: {
    meaning:
      "A CA that the platform's CA has signed opens every group. A CA that Go cannot parse opens none, because the host leaves it out of its replicas' file; only one with a negative serial number still works. Neither blocks a move, a restore or a recovery.",
    seen: "The group's hosts check its `--client-ca`. An earlier release has accepted the file, or the platform's CA has changed since.",
    remedy:
      "Give the group another CA with `coterie group set`, and run `coterie restart`. If the platform's CA has signed the old one, replace the platform's CA too."
  }
})

const withOtherCa = ({ registered, replicas, voters }: CoordinatedGroup) =>
  replicas.filter(
    ({ isRunning, name, tenancy }) =>
      isRunning && tenancy?.clientCa !== registered?.tenancy?.clientCa && voters.some((one) => one.name === name)
  )

const caPending = rule({
  code: "replicas.clientCaPending",
  level: "problem",
  atStop: "tolerated",
  detect: eachThat((group) => group.registered !== undefined && withOtherCa(group).length > 0),
  summary: ({ status, subject }) =>
    `the CA of ${subject} has not reached ${fewOf(withOtherCa(status).map(({ node }) => node))}`,
  remedy: () => "if this lasts, see that agent's log; then run coterie restart",
  page: {
    meaning: "The replica still trusts the previous CA, and `coterie restart` would skip it.",
    seen: "A running voter has another `--client-ca` than its group. That is normal for a few seconds after `coterie group set`.",
    remedy:
      "The agent's log says why it cannot fetch or store the file. Once the finding is gone, run `coterie restart`."
  }
})

export const tenantRules: ReadonlyArray<Rule<Round>> = [suspended, nearLimit, caExpires, caUnsafe, caPending]
