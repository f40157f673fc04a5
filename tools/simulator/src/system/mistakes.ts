/**
 * Mistakes that a workload must catch. Each is an edit of the bundle, so the product has no switch for it. Some are
 * invented, and the others undo the fix of a fault that a search has found.
 */
import type { WorkloadName } from "./workloads/workloads.ts"

/** Replaces `right` with `wrong` in the file with this ending. */
export interface Mistake {
  /** A run that breaks this rule because of it. The tests search on from its seed. */
  readonly found: {
    readonly workload: WorkloadName
    readonly seed: number
    readonly stopAt?: number
    readonly rule: string
  }
  readonly file: string
  readonly right: string
  readonly wrong: string
}

/** The mistakes by name. */
export const mistakes = {
  "no-fencing": {
    found: { workload: "replicas", seed: 7, rule: "staleOrder" },
    file: "/replicas/node/ReplicaStore.ts",
    right: "token < content.token",
    wrong: "false"
  },
  "early-promotion": {
    found: { workload: "replicas", seed: 1, rule: "earlyPromotion" },
    file: "/members/core/nextRemovalStep.ts",
    right: "!newcomer.isCaughtUp",
    wrong: "false"
  },
  "no-continuity": {
    found: { workload: "replicas", seed: 64, rule: "rivalStep" },
    file: "/replicas/model/core/identity.ts",
    right: "2 * before.filter((name) => after.includes(name)).length > before.length",
    wrong: "true"
  },
  "deletion-without-proof": {
    found: { workload: "replicas", seed: 64, rule: "memberDeleted" },
    file: "/replicas/model/core/lifecycle/classifyReplica.ts",
    right: "identity?.discarded.includes(replica.name) === true",
    // Every replica that is no member counts as discarded.
    wrong: "identity !== undefined && isStray && (conflicts.delete(replica.name), true)"
  },
  "ahead-voter": {
    found: { workload: "replicas", seed: 62, rule: "aheadVoter" },
    file: "/members/MembersDriver.ts",
    right: "applied <= known",
    wrong: "true"
  },
  "damaged-serves": {
    found: { workload: "tenants", seed: 21, stopAt: 1, rule: "damagedServes" },
    file: "/replicas/model/core/replicaHealth.ts",
    right: "return isMajorityDamaged",
    wrong: "return true"
  },
  "isolated-serves": {
    found: { workload: "tenants", seed: 3, stopAt: 1, rule: "isolatedServes" },
    file: "/replicas/reconciler/core/wantedPorts.ts",
    right: 'health.state === "isolated"',
    wrong: "false"
  },
  "mark-without-proof": {
    found: { workload: "tenants", seed: 6, stopAt: 1, rule: "falseAlarm" },
    file: "/replicas/health/core/judgeData.ts",
    right: 'evidence?.kind === "corrupt" && evidence.witnesses.length > 0',
    wrong: "evidence !== undefined"
  },
  "two-votes-at-once": {
    found: { workload: "votes", seed: 1, rule: "twoVotesAtOnce" },
    file: "/decommission/core/nextList.ts",
    right: "nextVoters(list, voterChanges(list, changes))",
    // The spare takes the failed voter's place in a single change.
    wrong: `list.version > 0 && changes.failed
      ? [...reports].map(([id, { folder }]) => ({ id, folder }))
      : nextVoters(list, voterChanges(list, changes))`
  },
  "change-before-copy": {
    found: { workload: "votes", seed: 1, rule: "notCopied" },
    file: "/runtime/election/namedNotes.ts",
    right: "opened === term",
    wrong: "true"
  },
  "epochs-without-clock": {
    found: { workload: "operatedLead", seed: 2, rule: "twoLeaders" },
    file: "/strategies/lease/LeaseElection.ts",
    right: "Math.floor(yield* Clock.currentTimeMillis)",
    wrong: "0"
  },
  "terms-without-clock": {
    found: { workload: "operatedShards", seed: 5, rule: "tokenFell" },
    file: "/leadership/core/clockTerm.ts",
    right: "seconds > 0",
    wrong: "false"
  },
  "blind-vote": {
    found: { workload: "operatedLead", seed: 86, rule: "twoLeaders" },
    file: "/leasedQuorum/core/blankVoter.ts",
    right: "awaited.length > 0 ||",
    wrong: ""
  },
  "blank-voter-learns-nothing": {
    found: { workload: "rollouts", seed: 5, rule: "stalledRollout" },
    file: "/leasedQuorum/core/blankVoter.ts",
    right: "!informs ||",
    wrong: "true ||"
  },
  "no-vote-as-before": {
    found: { workload: "rollouts", seed: 4, rule: "stalledRollout" },
    file: "/leasedQuorum/core/earlierSettings.ts",
    right: "config !== configIn(earlier)",
    wrong: "true"
  },
  "no-wait-after-restore": {
    found: { workload: "operatedLead", seed: 47, rule: "twoLeaders" },
    file: "/contender/observe.ts",
    right: "if (state.highestEpoch === 0)",
    wrong: "if (true)"
  },
  "false-proof": {
    found: { workload: "lead", seed: 5, rule: "twoLeaders" },
    file: "/deaths/virtualWitness.ts",
    // Every socket file counts as refusing.
    right: "machine.sockets.get(proof)?.listener !== undefined",
    wrong: "false"
  },
  "endless-listener": {
    found: { workload: "lead", seed: 5, rule: "leftBehind" },
    file: "/leadership/leaderHandle.ts",
    right: "duration: handOver,",
    wrong: "duration: Infinity,"
  },
  "false-proof-of-a-host": {
    found: { workload: "shards", seed: 47_633_254, rule: "twoOwners" },
    file: "/coordinator/core/endedRuns.ts",
    // The proof of one death counts for every host in the record.
    right: "deaths.get(proof)",
    wrong: "ended.deaths.at(0)"
  },
  "host-left-out-of-record": {
    found: { workload: "shards", seed: 13, rule: "twoOwners" },
    file: "/coordinator/core/hostRecord.ts",
    right: "hosts: text }",
    wrong: 'hosts: text?.split(" ").slice(0, -1).join(" ") }'
  },
  "suspension-not-counted": {
    found: { workload: "shards", seed: 5, rule: "twoOwners" },
    file: "/shards/host/hostShards.ts",
    right: "yield* leaseTimeReader",
    wrong: "() => Number(process.hrtime.bigint()) / 1e6"
  }
} satisfies Record<string, Mistake>

/** The name of a mistake. */
export type MistakeName = keyof typeof mistakes

/** The workload that must catch it. */
export const workloadOf = (name: MistakeName): WorkloadName => mistakes[name].found.workload

/** All names. */
export const mistakeNames = Object.keys(mistakes) as ReadonlyArray<MistakeName>
