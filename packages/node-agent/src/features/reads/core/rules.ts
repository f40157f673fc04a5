/** What `status` says about bounded reads. */
import { fewOf, type Rule, rule } from "@coterie/election/rules"

export interface ReadsFacts {
  /** Why no group can be tracked. */
  readonly obstacle?: string | undefined
  /** The groups whose local replica is far behind, with the last error of each. */
  readonly behind: ReadonlyArray<{
    readonly group: string
    readonly kind?: string | undefined
    readonly error?: string | undefined
  }>
  /** Named in `reads.groups`, but unknown to the engine. */
  readonly missing: ReadonlyArray<string>
  /** Beyond `groupsMax`. */
  readonly surplus: ReadonlyArray<string>
  readonly groupsMax: number
}

const when = (holds: boolean) => (holds ? [{ members: [] }] : [])

const stale = rule({
  code: "reads.stale",
  level: "problem",
  detect: ({ behind }: ReadsFacts) =>
    [...Map.groupBy(behind, ({ kind = "Slow" }) => kind)].map(([subject, same]) => ({
      members: [],
      subject,
      same
    })),
  summary: ({ same }) =>
    `the local replica of ${fewOf(same.map(({ group }) => group))} is not confirmed to be current: ${same[0]?.error ?? "it is slow to receive or apply the log"}`,
  remedy: ({ same }) => (same[0]?.error === undefined ? "check its link and its disk" : undefined),
  page: {
    meaning: "The replica beside this agent cannot serve bounded reads, so they go elsewhere.",
    seen: "For 10 s and two `reads.interval`, the agent has not confirmed that the replica is current.",
    remedy: "Fix the error that the finding quotes. If there is none, check the replica's network and its disk."
  }
})

const unknownGroup = rule({
  code: "reads.unknownGroup",
  level: "problem",
  detect: ({ missing }: ReadsFacts) => when(missing.length > 0),
  summary: (_, { missing }) => `reads.groups names ${fewOf(missing)}, which the engine does not have`,
  remedy: "coterie groups lists the groups",
  page: {
    meaning: "`reads.groups` names a group that does not exist.",
    seen: "The engine node beside this agent does not list it.",
    remedy: "Correct `reads.groups`."
  }
})

const untracked = rule({
  code: "reads.untracked",
  level: "note",
  detect: ({ obstacle, surplus }: ReadsFacts) => when(obstacle !== undefined || surplus.length > 0),
  summary: (_, { groupsMax, obstacle, surplus }) =>
    obstacle === undefined
      ? `the agent tracks the age of ${groupsMax} groups at most, so not of ${fewOf(surplus)}`
      : `reads.enabled has no effect: ${obstacle}`,
  remedy: (_, { obstacle }) => (obstacle === undefined ? "choose them in reads.groups" : undefined),
  page: {
    meaning: "The agent does not track the age of some or all of its replicas.",
    seen: "The engine does not support bounded reads, or has more groups than an agent tracks.",
    remedy: "Choose the groups in `reads.groups`, or turn `reads.enabled` off."
  }
})

export const readsRules: ReadonlyArray<Rule<ReadsFacts>> = [stale, unknownGroup, untracked]
