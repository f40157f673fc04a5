/** `inspect` of a driver whose groups are clusters of their own. */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Result, Schema } from "effect"

import { type InspectOptions, UnknownGroup } from "../../ConsensusGroups.ts"
import type { EngineReading } from "../../EngineReading.ts"
import { during, type Reason } from "../transferLeadership.ts"
import { type GroupSurvey, judgeGroups, type RaftJudge } from "./core/judgeGroups.ts"

/** Asks one cluster within the timeout. */
export type SurveyCluster<Survey> = (options: InspectOptions) => Effect.Effect<Survey, Reason>

/** How an engine's surveys are saved and judged. */
export interface RaftEngine<Survey> extends RaftJudge<Survey> {
  readonly Survey: Schema.Codec<Survey, unknown>
}

/** Clusters that are inspected at a time. */
const concurrency = 64

/** Names that an error lists at most. */
const knownShown = 20

/** One reading of the wanted clusters, by group name. Fails if none can be read. */
export const inspectGroups = Effect.fnUntraced(function* <Survey>(
  engine: RaftEngine<Survey>,
  clusters: ReadonlyMap<string, SurveyCluster<Survey>>,
  { groups: wanted, onAnswers, readsData, timeout }: InspectOptions
) {
  const unknown = wanted?.find((group) => !clusters.has(group))
  if (unknown !== undefined) {
    const known = [...clusters.keys()].slice(0, knownShown)
    return yield* Effect.fail(new UnknownGroup({ known })).pipe(during("inspect", unknown))
  }
  const chosen = [...clusters].filter(([group]) => wanted?.includes(group) ?? true)
  const end = (yield* monotonicMillis) + Duration.toMillis(timeout)
  const ask = Effect.fnUntraced(function* (group: string, cluster: SurveyCluster<Survey>) {
    const left = Duration.millis(end - (yield* monotonicMillis))
    // With less time, healthy nodes would seem to hang.
    if (Duration.isLessThan(Duration.times(left, 3), timeout)) return { group, result: undefined }
    return { group, result: yield* Effect.result(cluster({ readsData, timeout: left })) }
  })
  const asked = yield* Effect.forEach(chosen, (entry) => ask(...entry), { concurrency })
  const [first] = asked
  if (first?.result !== undefined && asked.every(({ result }) => result?._tag === "Failure"))
    yield* Effect.fromResult(first.result).pipe(during("inspect", first.group))
  const groups = asked.map(({ group, result }): GroupSurvey<Survey> => {
    if (result === undefined) return { group, failure: "no time was left" }
    return Result.isSuccess(result)
      ? { group, survey: result.success }
      : { group, failure: result.failure.message }
  })
  if (onAnswers !== undefined)
    onAnswers(yield* Effect.orDie(Schema.encodeEffect(answersOf(engine))({ groups })))
  return judgeGroups(engine, groups)
})

/** The reading that `inspect` made of what it gave to `onAnswers`. */
export const judgeAnswers = <Survey>(
  engine: RaftEngine<Survey>,
  answers: unknown
): Effect.Effect<EngineReading, Schema.SchemaError> =>
  Effect.map(Schema.decodeUnknownEffect(answersOf(engine))(answers), ({ groups }) =>
    judgeGroups(engine, groups)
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
