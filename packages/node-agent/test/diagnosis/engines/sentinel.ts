import { sentinel } from "../../../src/engines/sentinel/engine.ts"
import type { Edit, Suite } from "../Suite.ts"

/** Applies the edit to both surveys of an inspection. */
const inEach =
  (edit: Edit): Edit =>
  (inspection) => {
    for (const survey of inspection.earlier ? [inspection, inspection.earlier] : [inspection]) edit(survey)
  }

const answersOf = (members) => members.flatMap(({ answer }) => answer ?? [])
const watchesIn = ({ sentinels }) => answersOf(sentinels).flatMap(({ watches }) => watches)
const primaryIn = ({ servers }) => answersOf(servers).find(({ fields }) => fields.master_host === undefined)
const replicasIn = ({ servers }) => answersOf(servers).filter(({ fields }) => fields.master_host !== undefined)

const denying = (command: string, field: "settings" | "users") =>
  inEach(({ servers }) => {
    for (const answer of answersOf(servers).filter((one) => (one[field] ?? undefined) !== undefined)) {
      answer[field] = null
      answer.denied.push(command)
    }
  })

const healthy = (edit: Edit) => ["sentinel/healthy", inEach(edit)] as const

const refusal = (command: string, fields = {}) => ({
  user: "peer",
  command,
  permission: `+${command}`,
  count: 9,
  ageSeconds: 1,
  ...fields
})

/** A field of a replica's `INFO` at two looks. */
const counting = (field: string, before: string, after: string) =>
  [
    "sentinel/healthy",
    (inspection) => {
      inspection.earlier = structuredClone(inspection)
      replicasIn(inspection.earlier)[0].fields[field] = before
      replicasIn(inspection)[0].fields[field] = after
    }
  ] as const

/** The primary's and the first replica's offsets and keys by database, at two looks. */
const writing = (...looks) =>
  [
    "sentinel/healthy",
    (inspection) => {
      inspection.earlier = structuredClone(inspection)
      for (const [index, survey] of [inspection.earlier, inspection].entries()) {
        const [primary, replica] = looks[index]
        for (const answer of answersOf(survey.servers)) {
          const { offset, ...databases } = answer === replicasIn(survey)[0] ? replica : primary
          answer.fields.master_repl_offset = `${offset}`
          for (const [name, keys] of Object.entries(databases)) answer.fields[name] = `keys=${Number(keys)}`
        }
      }
    }
  ] as const

export const sentinelSuite: Suite = {
  kind: sentinel,
  folders: ["sentinel"],
  borrows: /^valkey\./,
  edits: {
    "a-sentinel-in-tilt": healthy(({ sentinels }) => (sentinels[0].answer.isTilted = true)),
    "a-sentinel-that-watches-nothing": healthy(({ sentinels }) => (sentinels[0].answer.watches = [])),
    "copied-id": healthy(({ sentinels }) => (sentinels[2].answer.id = sentinels[1].answer.id)),
    "down-after-differs": healthy((survey) => (watchesIn(survey)[0].downAfterMillis = 30_000)),
    "quorum-takes-all-sentinels": healthy((survey) => {
      for (const watch of watchesIn(survey)) watch.quorum = 3
    }),
    "user-only-on-the-primary": healthy((survey) => primaryIn(survey).users.push("app")),
    "primary-without-masterauth": healthy((survey) => {
      for (const { settings } of answersOf(survey.servers))
        Object.assign(settings, { requirepass: "set", masterauth: "set" })
      primaryIn(survey).settings.masterauth = "unset"
    }),
    "config-is-renamed": healthy(({ servers }) => {
      for (const answer of answersOf(servers)) Object.assign(answer, { settings: null, renamed: ["CONFIG"] })
    }),
    "slaveof-is-renamed-on-a-replica": healthy((survey) => (replicasIn(survey)[0].renamed = ["SLAVEOF"])),
    "sentinels-user-lacks-a-permission": healthy(({ servers }) => {
      for (const answer of answersOf(servers)) answer.sentinelUser = { name: "sentinel", lacks: ["+config|rewrite"] }
    }),
    "sentinels-may-not-vote": healthy(({ sentinels }) => {
      for (const answer of answersOf(sentinels)) answer.peerUsers = [{ name: "peer", mayVote: false }]
    }),
    "votes-are-being-refused": healthy(({ sentinels }) => {
      for (const answer of answersOf(sentinels)) answer.refusals = [refusal("sentinel|is-master-down-by-addr")]
    }),
    "refusals-of-the-past": healthy(
      (survey) => (primaryIn(survey).refusals = [refusal("publish", { ageSeconds: 60 })])
    ),
    "refusals-of-another-host": healthy(
      (survey) => (primaryIn(survey).refusals = [refusal("psync", { host: "10.9.9.9" })])
    ),
    "rewrites-fail-now": counting("cmdstat_config|rewrite", "calls=5,failed_calls=5", "calls=6,failed_calls=6"),
    "rewrites-failed-in-the-past": counting(
      "cmdstat_config|rewrite",
      "calls=5,failed_calls=5",
      "calls=5,failed_calls=5"
    ),
    "one-rewrite-fails": counting("cmdstat_config|rewrite", "calls=0,failed_calls=0", "calls=1,failed_calls=1"),
    "replica-fails-its-primarys-commands": counting("unexpected_error_replies", "3", "4"),
    "replica-once-failed-a-command": counting("unexpected_error_replies", "1", "1"),
    "replica-has-keys-in-another-database-under-writes": writing(
      [
        { offset: 1070, db0: 1, db20: 5 },
        { offset: 1060, db0: 6 }
      ],
      [
        { offset: 2070, db0: 1, db20: 5 },
        { offset: 2060, db0: 6 }
      ]
    ),
    "replica-lacks-keys-under-heavy-writes": writing(
      [
        { offset: 1e6, db0: 500 },
        { offset: 0.9e6, db0: 400 }
      ],
      [
        { offset: 2e6, db0: 500 },
        { offset: 1.9e6, db0: 400 }
      ]
    ),
    "replica-keeps-up-with-heavy-writes": writing(
      [
        { offset: 1e6, db0: 500 },
        { offset: 0.9e6, db0: 400 }
      ],
      [
        { offset: 2e6, db0: 1500 },
        { offset: 1.9e6, db0: 1400 }
      ]
    ),
    "replica-of-two-groups": healthy((survey) => {
      const { address } = survey.servers.find(({ answer }) => answer === replicasIn(survey)[0])
      survey.claims = [{ server: address, group: "other", primary: "10.9.9.9:6379" }]
    }),
    "min-replicas-and-a-replica-of-a-replica": healthy((survey) => {
      const primary = primaryIn(survey)
      const [middle, last] = replicasIn(survey)
      const [host, port] = survey.servers.find(({ answer }) => answer === middle).address.split(":")
      Object.assign(last.fields, { master_host: host, master_port: port })
      primary.fields.min_slaves_good_slaves = "1"
      primary.settings["min-replicas-to-write"] = "1"
    }),
    "primary-without-persistence": healthy((survey) => (primaryIn(survey).fields.aof_enabled = "0"))
  },
  reorder: inEach((survey) => {
    const lists = watchesIn(survey).flatMap(({ replicas, sentinels }) => [replicas, sentinels])
    for (const list of [survey.servers, survey.sentinels, ...lists]) list.reverse()
  }),
  withoutRight: {
    "+config|get": denying("CONFIG GET", "settings"),
    "+acl|users": denying("ACL USERS", "users")
  }
}
