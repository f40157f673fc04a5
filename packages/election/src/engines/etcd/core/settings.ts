/** The settings that all members should share. */
import { type Difference, differences, standsApart } from "../../diagnosis/core/differences.ts"
import { formatBytes } from "../../diagnosis/core/formatBytes.ts"
import { type EtcdFacts, quotaOf } from "./EtcdFacts.ts"
import { sharedFlags, withFlags } from "./flags.ts"

const quotaSetting = "--quota-backend-bytes"

const describeQuota = (bytes: number | undefined): string | undefined => {
  if (bytes === undefined) return undefined
  return bytes === Infinity ? "unlimited" : formatBytes(bytes, "MiB")
}

/** A member without `--name` on its command line takes its settings from elsewhere, so a missing flag says nothing. */
const settingsOf = (flags: Readonly<Record<string, string>> = {}) =>
  Object.fromEntries(
    Object.entries(sharedFlags).map(([flag, kind]) => {
      const missing = kind === "switch" ? "off" : "unset"
      return [`--${flag}`, flags[flag] ?? ("name" in flags ? missing : undefined)]
    })
  )

/** The settings in which the running members differ. */
export const differingSettings = (facts: EtcdFacts): ReadonlyArray<Difference> => {
  const flags = new Map(withFlags(facts, facts.data?.flags).map((one) => [one.member.id, one.flags]))
  return differences(
    facts.running.map(({ id, last, name }) => ({
      name,
      settings: { ...settingsOf(flags.get(id)), [quotaSetting]: describeQuota(quotaOf(last)) }
    }))
  )
}

/** These only change how fast a failover is. */
const timings: ReadonlySet<string> = new Set(["--election-timeout", "--heartbeat-interval"])

/**
 * The settings that matter, in which a learner differs from every voter. The smallest quota stops the cluster, so a
 * larger one does no harm.
 */
export const learnerDifferences = (facts: EtcdFacts, name: string): ReadonlyArray<string> => {
  const voters = facts.members.filter(({ isVoter }) => isVoter).map((voter) => voter.name)
  const smallestQuota = (names: ReadonlyArray<string>) =>
    Math.min(...facts.running.flatMap((one) => (names.includes(one.name) ? (quotaOf(one.last) ?? []) : [])))
  return differingSettings(facts)
    .filter((difference) => standsApart(difference, name, voters) && !timings.has(difference.setting))
    .map(({ setting }) => setting)
    .filter((setting) => setting !== quotaSetting || smallestQuota([name]) < smallestQuota(voters))
}
