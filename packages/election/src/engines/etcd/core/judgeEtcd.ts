/** Turns the survey of an etcd cluster into a reading. */
import type { EngineMember, EngineReading, Unchecked } from "../../../EngineReading.ts"
import { listed } from "../../diagnosis/core/names.ts"
import { dataUnread, raftReading } from "../../raft/core/raftReading.ts"
import { namesOf } from "../../raft/core/wording.ts"
import type { EtcdState, EtcdSurvey } from "../EtcdSurvey.ts"
import { recovery } from "./advice.ts"
import { doubtfulLinks, joins, withDeadLinks } from "./deadLinks.ts"
import { type EtcdFacts, etcdFacts, type EtcdView, quotaOf } from "./EtcdFacts.ts"
import { etcdRules } from "./etcdRules.ts"
import { uncompared } from "./hashes.ts"
import { learnerDifferences } from "./settings.ts"

/** The reading of the cluster whose group has this name. */
export const judgeEtcd = (group: string, survey: EtcdSurvey): EngineReading => {
  const facts = etcdFacts(withDeadLinks(survey))
  return raftReading(group, facts, {
    rules: etcdRules,
    unchecked: [...unchecked(facts), ...unwatchedLinks(facts, survey)],
    recovery,
    storageOf,
    differsIn: (learner) => learnerDifferences(facts, learner),
    position
  })
}

/**
 * Whether a read has failed that may succeed after an election, or revisions differ that may only have been read at
 * different times.
 */
export const isUnsureOfEtcd = ({ leader, running }: EtcdView): boolean =>
  leader !== undefined &&
  (running.some(({ last }) => last.isConfirmed === false) ||
    (running.every(({ millisBetween }) => millisBetween === undefined) &&
      new Set(running.flatMap(({ last }) => last.revision ?? [])).size > 1))

const position = { name: "revision", of: ({ revision }: EtcdState) => revision }

const storageOf = (state: EtcdState): EngineMember["storage"] => {
  const quota = quotaOf(state)
  return state.status && { usedBytes: state.status.sizeBytes, limitBytes: quota === Infinity ? undefined : quota }
}

const unchecked = (facts: EtcdFacts): ReadonlyArray<Unchecked> => {
  const blind = facts.running.filter(({ last }) => last.metrics === undefined)
  const quota = blind.some(({ last }) => quotaOf(last) === undefined) ? "quota, " : ""
  const metrics = {
    what: `the ${quota}file descriptors and peer connections of ${listed(namesOf(blind))}`,
    needs: "/metrics at the member's own client URL",
    isOfFailOver: true
  }
  return [
    ...(facts.data === undefined ? [dataUnread] : uncompared(facts)),
    ...(blind.length === 0 ? [] : [metrics]),
    {
      what: "whether your own requests succeed: their credentials, ACLs, sizes, watches and leases",
      needs: "their own errors",
      isLimit: true
    }
  ]
}

const unwatchedLinks = (view: EtcdView, { watchedLinks = [] }: EtcdSurvey): ReadonlyArray<Unchecked> =>
  doubtfulLinks(view)
    .filter((ends) => !watchedLinks.some((link) => joins(link, ...ends)))
    .map((ends) => ({
      what: `the link between ${listed(namesOf(ends).toSorted())}, which has failed before`,
      needs: "2 s in which both answer at /metrics",
      blocks: { stop: namesOf(view.running.filter((member) => !ends.includes(member))) }
    }))
