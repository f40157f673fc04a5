/** The parts of a reading that are the same in a Cluster and under Sentinel. */
import type { ReplicaGroup } from "@coterie/election"
import { applyRules, type Rule } from "@coterie/election/rules"

import { settingsOf } from "./allSettings.ts"
import { mayLackKeys } from "./facts/keyGaps.ts"
import { replicasNeededBy } from "./facts/limits.ts"
import { replicaState } from "./facts/replication.ts"
import { type Answer, answers, fieldOf, moment, type ServerFacts, type Shard } from "./facts/serverFacts.ts"
import { hasCountedFailures } from "./rules/peerFailures.ts"

/** What a member's own answer says about it. */
export const memberFieldsOf = (answer: Answer) => ({
  version: answer.summary.version,
  runId: fieldOf(answer, "run_id"),
  ...settingsOf(answer),
  storage: { usedBytes: answer.summary.usedBytes, limitBytes: answer.summary.maxBytes }
})

/** Any server may become the primary, so the one that demands the most replicas counts. */
export const copiesMinOf = ({ primary, replicas }: Shard): Pick<ReplicaGroup, "copiesMin"> => {
  const needed = Math.max(0, ...[primary, ...replicas].filter(answers).map(({ answer }) => replicasNeededBy(answer)))
  return needed > 0 ? { copiesMin: needed + 1 } : {}
}

const lags = (shard: Shard): boolean =>
  answers(shard.primary) && shard.replicas.filter(answers).some((replica) => replicaState(shard, replica) !== "current")

/** Whether the facts show a state that is normal for a moment, so that a second survey must tell whether it lasts. */
export const leaveDoubt = <Facts extends ServerFacts>(facts: Facts, rules: ReadonlyArray<Rule<Facts>>): boolean =>
  facts.shards.some(lags) ||
  facts.shards.some(mayLackKeys) ||
  facts.servers.some(hasCountedFailures) ||
  applyRules(rules, facts).some(({ problemAfterMillis }) => problemAfterMillis === moment)
