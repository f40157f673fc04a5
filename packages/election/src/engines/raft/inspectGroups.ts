/** `inspect` of a driver whose groups are clusters of their own. */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Result, Schema } from "effect"

import { type InspectOptions, UnknownGroup } from "../../ConsensusGroups.ts"
import type { EngineReading } from "../../EngineReading.ts"
import { during, type Reason } from "../transferLeadership.ts"
import { type GroupSurvey, joinGroups, judgeGroup, type RaftJudge } from "./core/judgeGroups.ts"

/** Asks one cluster within the timeout. */
export type SurveyCluster<Survey> = (
  options: Pick<InspectOptions, "readsData" | "timeout"> & {
    readonly isFileDamaged?: ((member: string) => Effect.Effect<boolean | undefined>) | undefined
  }
) => Effect.Effect<Survey, Reason>

/** How an engine's surveys are saved and judged. */
export interface RaftEngine<Survey> extends RaftJudge<Survey> {
  readonly Survey: Schema.Codec<Survey, unknown>
}

/** How many clusters are inspected at a time. */
const concurrency = 64

/** Maximum number of group names in an error. */
const knownListedMax = 20

/** One reading of the wanted clusters, by group name. Fails if none can be read. */
export const inspectGroups = Effect.fnUntraced(function* <Survey>(
  engine: RaftEngine<Survey>,
  clusters: ReadonlyMap<string, SurveyCluster<Survey>>,
  { groups: wanted, isFileDamaged, maxAge, onAnswers, readsData, timeout }: InspectOptions
) {
  const unknown = wanted?.find((group) => !clusters.has(group))
  if (unknown !== undefined) {
    const known = [...clusters.keys()].slice(0, knownListedMax)
    return yield* Effect.fail(new UnknownGroup({ known })).pipe(during("inspect", unknown))
  }
  const chosen = [...clusters].filter(([group]) => wanted?.includes(group) ?? true)
  const atMillis = yield* monotonicMillis
  const end = atMillis + Duration.toMillis(timeout)
  const ageOf = readsData === true || onAnswers !== undefined ? undefined : maxAge
  const read = Effect.fnUntraced(function* (group: string, cluster: SurveyCluster<Survey>) {
    const recent = ageOf && healthySince(cluster, atMillis - Duration.toMillis(ageOf(group)))
    if (recent !== undefined) return { group, result: undefined, reading: recent }
    const left = Duration.millis(end - (yield* monotonicMillis))
    // With less time, healthy nodes would seem to hang.
    const isLate = Duration.isLessThan(Duration.times(left, 3), timeout)
    const result = isLate
      ? undefined
      : yield* Effect.result(
          cluster({
            isFileDamaged: isFileDamaged && ((member) => isFileDamaged(member, group)),
            readsData,
            timeout: left
          })
        )
    const reading = judgeGroup(engine, surveyOf(group, result))
    // A reading of the data has findings that the next quick one would not have.
    noteReading(cluster, atMillis, readsData === true ? undefined : reading)
    return { group, result, reading }
  })
  const all = yield* Effect.forEach(chosen, (entry) => read(...entry), { concurrency })
  const [first] = all
  if (first?.result !== undefined && all.every(({ result }) => result?._tag === "Failure"))
    yield* Effect.fromResult(first.result).pipe(during("inspect", first.group))
  if (onAnswers !== undefined) {
    const groups = all.map(({ group, result }) => surveyOf(group, result))
    onAnswers(yield* Effect.orDie(Schema.encodeEffect(answersOf(engine))({ groups })))
  }
  return joinGroups(new Map(all.map(({ group, reading }) => [group, reading])))
})

const surveyOf = <Survey>(group: string, result: Result.Result<Survey, Reason> | undefined): GroupSurvey<Survey> => {
  if (result === undefined) return { group, failure: "no time was left" }
  return Result.isSuccess(result) ? { group, survey: result.success } : { group, failure: result.failure.message }
}

/** Rebuilds the reading of `inspect` from the responses that it passed to `onAnswers`. */
export const judgeAnswers = <Survey>(
  engine: RaftEngine<Survey>,
  answers: unknown
): Effect.Effect<EngineReading, Schema.SchemaError> =>
  Effect.map(Schema.decodeUnknownEffect(answersOf(engine))(answers), ({ groups }) =>
    joinGroups(new Map(groups.map((one) => [one.group, judgeGroup(engine, one)])))
  )

const answersOf = <Survey>({ Survey }: RaftEngine<Survey>) =>
  Schema.toCodecJson(
    Schema.Struct({
      groups: Schema.Array(
        Schema.Struct({
          group: Schema.String,
          survey: Schema.optionalKey(Survey),
          failure: Schema.optionalKey(Schema.String)
        })
      )
    })
  )

/**
 * The last reading of each cluster, if it was healthy. `InspectOptions.maxAge` lets an inspection reuse it. The key is
 * the function that surveys the cluster, so an entry is freed when the driver drops its cluster.
 */
const lastReadings = new WeakMap<object, { readonly atMillis: number; readonly healthy: EngineReading | undefined }>()

/** Records a reading that began at this time. An unhealthy or undefined reading drops the cluster's last one. */
const noteReading = (cluster: object, atMillis: number, reading: EngineReading | undefined): void => {
  // An inspection that waited for a hung node may end after a later one.
  if ((lastReadings.get(cluster)?.atMillis ?? -Infinity) > atMillis) return
  lastReadings.set(cluster, { atMillis, healthy: reading !== undefined && isHealthy(reading) ? reading : undefined })
}

/** The cluster's last reading, if it was healthy and began after this time. */
const healthySince = (cluster: object, sinceMillis: number): EngineReading | undefined => {
  const entry = lastReadings.get(cluster)
  return entry !== undefined && entry.atMillis > sinceMillis ? entry.healthy : undefined
}

/** Whether the cluster has no problem, and no election or catch-up is in progress. */
const isHealthy = ({ findings, groups, members }: EngineReading): boolean =>
  findings.every(({ level, problemAfterMillis }) => level === "note" && problemAfterMillis === undefined) &&
  members.every(({ silence }) => silence === undefined) &&
  groups.every(({ copies, leader }) => leader !== undefined && copies.every(({ state }) => state === "current"))
