/** Members whose own settings give up durability. */
import { listed } from "../../../diagnosis/core/names.ts"
import { rule } from "../../../diagnosis/core/rule.ts"
import { temporaryData } from "../../../raft/core/rules/temporaryData.ts"
import { namesOf } from "../../../raft/core/wording.ts"
import type { EtcdFacts } from "../EtcdFacts.ts"
import { withFlags } from "../flags.ts"

/** etcd syncs a new log twice before the setting takes effect. */
const firstSyncs = 2

/** A leader that syncs needs more syncs than those for its election and this many bytes. */
const loggedBytesMin = 1024

/**
 * The setting may come from a file or the environment, which only the count of syncs gives away. A follower may have
 * caught up in two syncs, so that count proves something only beside a leader that skips them too.
 */
const skippingSyncs = ({ leader, running }: EtcdFacts) => {
  const writing = running.flatMap(({ id, last: { metrics }, name, state }) =>
    state === "current" && metrics?.loggedBytes !== undefined && metrics.loggedBytes > 0
      ? [{ id, name, count: metrics.syncs.count, bytes: metrics.loggedBytes }]
      : []
  )
  const suspects = writing.filter(({ bytes, count }) => count <= firstSyncs && bytes > loggedBytesMin)
  return [
    ...writing.filter(({ count }) => count === 0),
    ...(suspects.some(({ id }) => id === leader?.id) ? suspects : [])
  ]
}

const noSync = rule({
  code: "etcd.noSync",
  level: "problem",
  detect: (facts: EtcdFacts) => {
    const flagged = withFlags(facts, facts.data?.flags).filter(({ flags }) => flags["unsafe-no-fsync"] === "on")
    const members = [...new Set(namesOf([...flagged.map(({ member }) => member), ...skippingSyncs(facts)]))].toSorted()
    return members.length === 0 ? [] : [{ members }]
  },
  summary: ({ members }) =>
    `--unsafe-no-fsync is set on ${listed(members)}, so a power cut can lose acknowledged writes and damage the data`,
  remedy: "remove that setting from the command line, the environment or the configuration file, and restart",
  page: {
    meaning:
      "A member acknowledges writes that it has not synced to its disk. A power cut can lose them, and can leave its database damaged.",
    seen: "`check` finds the flag in the command line in `/debug/vars`, or `/metrics` show a log that is written but never synced.",
    remedy: "Remove `--unsafe-no-fsync` or `ETCD_UNSAFE_NO_FSYNC`, and restart the members one at a time."
  }
})

const directoriesIn = (facts: EtcdFacts) =>
  withFlags(facts, facts.data?.flags).flatMap(({ flags, member: { name } }) =>
    [flags["data-dir"], flags["wal-dir"]].map((directory) => ({ name, directory }))
  )

export const durabilityRules = [
  noSync,
  temporaryData(
    "etcd",
    "`check` finds `--data-dir` and `--wal-dir` in `/debug/vars`. It misses a relative path, and one from a file or the environment.",
    directoriesIn
  )
]
