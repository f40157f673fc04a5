/** Turns the survey of an rqlite cluster into a reading. */
import type { EngineMember, EngineReading, Unchecked } from "../../../EngineReading.ts"
import { listed } from "../../diagnosis/core/names.ts"
import { choiceOfLeader, dataUnread, raftReading } from "../../raft/core/raftReading.ts"
import { namesOf } from "../../raft/core/wording.ts"
import type { RqliteState, RqliteSurvey } from "../RqliteSurvey.ts"
import { mayDiverge, uncompared } from "./divergence.ts"
import { mayFailToForward } from "./forwarding.ts"
import { commitsNothing, isReplaying, storesNothing } from "./progress.ts"
import { isCutFromLeader, momentMillis, type RqliteFacts, rqliteFacts, type RqliteView } from "./RqliteFacts.ts"
import { rqliteRules } from "./rqliteRules.ts"
import { recovery } from "./rules/cluster.ts"
import { databaseRules } from "./rules/database.ts"
import { logRules } from "./rules/log.ts"
import { learnerDifferences } from "./settings.ts"

/** The reading of the cluster whose group has this name. */
export const judgeRqlite = (group: string, survey: RqliteSurvey): EngineReading => {
  const facts = rqliteFacts(survey)
  return raftReading(group, facts, {
    rules: rqliteRules,
    unchecked: unchecked(facts),
    recovery,
    storageOf,
    differsIn: (learner) => learnerDifferences(facts, learner),
    position
  })
}

/** Whether something looks wrong that may pass in a moment. */
export const isUnsureOfRqlite = (view: RqliteView): boolean =>
  mayDiverge(view) ||
  // Only further polls show whether a leader that no node can connect to still sends heartbeats, and whether a count still rises.
  view.running.some((member) =>
    [isCutFromLeader, commitsNothing, isReplaying, storesNothing, mayFailToForward].some((test) => test(member, view))
  ) ||
  [...databaseRules, ...logRules].some(({ find }) =>
    find(view).some(({ problemAfterMillis }) => problemAfterMillis === momentMillis)
  )

const position = { name: "log index", of: ({ log }: RqliteState) => log?.committed }

const storageOf = ({ health }: RqliteState): EngineMember["storage"] => {
  const usedBytes = health?.database?.sizeBytes
  return usedBytes === undefined ? undefined : { usedBytes }
}

const unchecked = (facts: RqliteFacts): ReadonlyArray<Unchecked> => {
  const blind = namesOf(facts.running.filter(({ last }) => last.counters === undefined))
  const secretive = namesOf(
    facts.running.filter(({ last }) => last.counters !== undefined && last.counters.flags === undefined)
  )
  const unlinked = namesOf(
    facts.running.filter(({ id, last }) => facts.members.some((other) => other.id !== id && !last.links.has(other.id)))
  )
  return [
    unlinked.length > 0 && {
      what: `the connections of ${listed(unlinked)} to the other nodes`,
      needs: "a response to GET /nodes in time",
      isLimit: true,
      isOfFailOver: true
    },
    ...(facts.data === undefined ? [dataUnread] : uncompared(facts)),
    blind.length > 0 && {
      what: `failed writes and backups of ${listed(blind)}`,
      needs: "GET /debug/vars",
      blocks: choiceOfLeader(facts)
    },
    secretive.length > 0 && {
      what: `-raft-cluster-remove-shutdown, -join, -bootstrap-expect, and the check of host names in peer certificates, on ${listed(secretive)}`,
      needs: "your own look at the start commands, which rqlite hides from 10.8 on",
      missesComparison: false
    },
    facts.running.some(({ last }) => last.counters?.reaped !== undefined) && {
      what: "nodes that rqlite has reaped, which serve stale reads if they still run",
      needs: "a check at each node's URL"
    },
    {
      what: "whether your own statements succeed: their credentials and ACLs, also when forwarded, SQLite's limits, PRAGMAs and full-text indexes, a full disk, and queued writes",
      needs: "their own errors",
      isLimit: true
    }
  ].filter((entry) => entry !== false)
}
