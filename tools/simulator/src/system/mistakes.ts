/** Mistakes that a workload must catch. Each is an edit of the bundle, so the product has no switch for it. */

/** Replaces `right` with `wrong` in the file with this ending. */
export interface Mistake {
  /** Default: `replicas`. */
  readonly workload?: "tenants" | "votes" | "operatedLead" | "operatedShards"
  readonly file: string
  readonly right: string
  readonly wrong: string
}

/** The mistakes by name. */
export const mistakes = {
  "no-fencing": {
    file: "/replicas/node/ReplicaStore.ts",
    right: "token < content.token",
    wrong: "false"
  },
  "stale-deletion": {
    file: "/replicas/reconciler/stepInGroup.ts",
    right: "nextReplicaStep(facts, first.reading)",
    // Whether a replica is a stray is judged by the first reading that this agent took of the group, and not by the leader that it follows now.
    wrong: `[nextReplicaStep(
        { ...facts, replicas: facts.replicas.map((replica) => ({ ...replica, follows: undefined })) },
        ((node.engine.first ??= {})[group] ??= first.reading)
      )]
      .find(({ order }) => order?._tag === "Retire" || order?._tag === "Destroy") ?? nextReplicaStep(facts, first.reading)`
  },
  "early-promotion": {
    file: "/members/core/nextRemovalStep.ts",
    right: "!newcomer.isCaughtUp",
    wrong: "false"
  },
  "no-continuity": {
    file: "/replicas/model/core/identity.ts",
    right: "2 * before.filter((name) => after.includes(name)).length > before.length",
    wrong: "true"
  },
  "deletion-without-proof": {
    file: "/replicas/model/core/lifecycle/classifyReplica.ts",
    right: "identity?.discarded.includes(replica.name) === true",
    // Every replica that is no member counts as discarded.
    wrong: "identity !== undefined && isStray && (conflicts.delete(replica.name), true)"
  },
  "ahead-voter": {
    file: "/members/MembersDriver.ts",
    right: "applied <= known",
    wrong: "true"
  },
  "damaged-serves": {
    workload: "tenants",
    file: "/replicas/model/core/replicaHealth.ts",
    right: "return isMajorityDamaged",
    wrong: "return true"
  },
  "isolated-serves": {
    workload: "tenants",
    file: "/replicas/health/core/portAction.ts",
    right: 'health.state === "isolated"',
    wrong: "false"
  },
  "mark-without-proof": {
    workload: "tenants",
    file: "/replicas/health/core/judgeData.ts",
    right: 'evidence?.kind === "corrupt" && evidence.witnesses.length > 0',
    wrong: "evidence !== undefined"
  },
  "two-votes-at-once": {
    workload: "votes",
    file: "/decommission/core/nextList.ts",
    right: "nextVoters(list, voterChanges(list, changes))",
    // The spare takes the failed voter's place in a single change.
    wrong: `list.version > 0 && changes.failed
      ? [...reports].map(([id, { folder }]) => ({ id, folder }))
      : nextVoters(list, voterChanges(list, changes))`
  },
  "change-before-copy": {
    workload: "votes",
    file: "/runtime/election/namedNotes.ts",
    right: "opened === term",
    wrong: "true"
  },
  "epochs-without-clock": {
    workload: "operatedLead",
    file: "/strategies/lease/LeaseElection.ts",
    right: "Math.floor(yield* Clock.currentTimeMillis)",
    wrong: "0"
  },
  "terms-without-clock": {
    workload: "operatedShards",
    file: "/leadership/core/clockTerm.ts",
    right: "seconds > 0",
    wrong: "false"
  },
  "blind-vote": {
    workload: "operatedLead",
    file: "/leasedQuorum/core/blankVoter.ts",
    right: "awaited.length > 0 ||",
    wrong: ""
  },
  "no-wait-after-restore": {
    workload: "operatedLead",
    file: "/contender/observe.ts",
    right: "if (state.highestEpoch === 0)",
    wrong: "if (true)"
  }
} satisfies Record<string, Mistake>

/** The name of a mistake. */
export type MistakeName = keyof typeof mistakes

/** The workload that must catch it. */
export const workloadOf = (name: MistakeName) => (mistakes[name] as Mistake).workload ?? "replicas"

/** All names. */
export const mistakeNames = Object.keys(mistakes) as ReadonlyArray<MistakeName>
