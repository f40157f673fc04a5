/**
 * What has become worse since a restart began. A list of blockers cannot foresee every harmful setting, so the
 * diagnoses are compared.
 */
import type { EngineReading, Finding } from "@coterie/election"
import { fewOf, findingKey } from "@coterie/election/rules"

import { isCalled } from "../../../engines/core/answerStop.ts"
import { diagnose } from "../../../engines/core/diagnose.ts"
import { titleOf } from "../../../engines/core/leadership.ts"
import { findingsOf } from "../../../engines/core/okToStop.ts"
import { isWaived, mayBeIgnored } from "../../../engines/core/waivers.ts"
import type { RestartRequest, Sample } from "./RestartRequest.ts"

/** A difference between the cluster now and at the start. */
export interface NewFault {
  readonly sentence: string
  /** How the operator accepts it, if that is possible. */
  readonly waiver?: string | undefined
  /** It has had its time to pass by itself. */
  readonly hasLasted: boolean
}

/** After a restart, members reconnect and elect for some seconds. */
const settleMillis = 30_000

/** A note that may last longer before it becomes a problem, such as mixed versions, is part of a rolling change. */
const pendingMillisMax = 60_000

/** The members that have vanished, and the problems that are new. */
export const newFaults = (request: RestartRequest, reading: EngineReading): ReadonlyArray<NewFault> => [
  ...vanishedMembers(request, reading),
  ...newProblems(request, reading)
]

/** For how many ms the latest samples have all shown this. */
const ageIn = (samples: ReadonlyArray<Sample>, shows: (sample: Sample) => boolean): number =>
  (samples.at(-1)?.atMillis ?? 0) -
  ((samples[samples.findLastIndex((sample) => !shows(sample)) + 1] ?? samples.at(-1))?.atMillis ?? 0)

/** An engine may forget a member that was down from the start. */
const vanishedMembers = (
  { baseline, samples = [] }: RestartRequest,
  { members }: EngineReading
): ReadonlyArray<NewFault> => {
  const names = baseline.members
    .filter(({ name, silence }) => silence === undefined && !members.some((now) => isCalled(now, name)))
    .map(({ name }) => name)
  if (names.length === 0) return []
  const age = ageIn(samples, ({ nodes }) => nodes.size > 0 && names.some((name) => !nodes.has(name)))
  const sentence = `the cluster no longer lists ${fewOf(names)}; keep their data, and read their logs and those of the restarted nodes`
  return [{ sentence, hasLasted: age >= settleMillis }]
}

const newProblems = (
  { baseline, ignored, left, samples = [] }: RestartRequest,
  reading: EngineReading
): ReadonlyArray<NewFault> => {
  const ageOf = (finding: Finding) => {
    const key = findingKey(finding)
    return ageIn(samples, ({ findings }) => findings.has(key))
  }
  const suspects = diagnose(reading, { ageOf }).findings.filter(
    (finding) =>
      isProblem(finding) &&
      !isBesideThePoint(finding) &&
      !isWaived(finding, ignored) &&
      (finding.isJudgedLast !== true || left.length === 0)
  )
  if (suspects.length === 0) return []
  // A restart may fix a cause, and so uncover a consequence that was there before.
  const known = [...findingsOf(baseline), ...diagnose(baseline).findings].filter(isProblem)
  const predecessors = predecessorsIn(baseline, reading)
  return suspects
    .filter((finding) => !isAmong(known, finding, predecessors))
    .map((finding) => ({
      sentence: finding.summary,
      waiver: mayBeIgnored(finding) ? `--ignore ${finding.code} accepts that` : undefined,
      hasLasted: finding.level !== "note" && !isCatchingUp(finding) && ageOf(finding) >= settleMillis
    }))
}

/** Whether it is a problem, or will be one unless it passes soon. */
const isProblem = ({ level, problemAfterMillis = Infinity }: Finding): boolean =>
  level !== "note" || problemAfterMillis <= pendingMillisMax

/** The restart's own handovers change the layout, and it moves the leaders back at the end. */
const isBesideThePoint = ({ atStop, code }: Finding): boolean => atStop === "tolerated" || code.endsWith(".badLayout")

/** That takes as long as the data is large, so only `--wait` limits it. */
const isCatchingUp = ({ cause, code }: Finding): boolean => code === "copy.behind" || cause === "loading"

/** By member, those whose groups it has taken over. A leader's problem, such as a full memory, passes to its successor. */
const predecessorsIn = (before: EngineReading, now: EngineReading): ReadonlyMap<string, ReadonlyArray<string>> => {
  const former = new Map(before.groups.map((group) => [titleOf(group), group.leader]))
  const byLeader = Map.groupBy(now.groups, ({ leader = "" }) => leader)
  return new Map(
    Array.from(byLeader, ([leader, groups]) => [leader, groups.flatMap((group) => former.get(titleOf(group)) ?? [])])
  )
}

const isAmong = (
  known: ReadonlyArray<Finding>,
  { code, members, subject }: Finding,
  predecessors: ReadonlyMap<string, ReadonlyArray<string>>
): boolean => {
  const same = known.filter((one) => one.code === code && one.subject === subject)
  const affected = new Set(same.flatMap((one) => one.members))
  return (
    same.length > 0 &&
    members.every((member) => [member, ...(predecessors.get(member) ?? [])].some((name) => affected.has(name)))
  )
}
