/** Asks the members of an engine, once or twice. It judges nothing. */
import { Duration, Effect, Result, type Scope } from "effect"

import { CliFailure, exitCode } from "../../cli/exit.ts"
import { type EngineSession, usualInspectTimeout } from "../../runtime/engines/EngineSession.ts"
import { unreachableReplicas } from "../../runtime/engines/groups/readGroups.ts"
import { type Contact, explainProblem, inTime, timeLeft } from "../contact/Contact.ts"
import { judgeLook, type JudgeOptions, needsSecondLook } from "./judgeLooks.ts"
import type { Look } from "./Recording.ts"
import { surveyNodes } from "./surveyGroups.ts"

/** Longer than most elections. */
const secondLookDelay = Duration.seconds(2)

/** Polls twice if the first poll finds only what may pass by itself, and there is time. Fails with one sentence if nothing can be read. */
export const takeLooks = Effect.fnUntraced(function* (
  contact: Contact,
  session: EngineSession,
  options: JudgeOptions & { readonly keepsAnswers?: boolean | undefined }
): Effect.fn.Return<readonly [Look, ...Array<Look>], CliFailure, Scope.Scope> {
  const look = takeLook(contact, session, options.keepsAnswers === true)
  const [took, first] = yield* Effect.timed(look)
  const { diagnosis } = judgeLook(first, options)
  const needed = Duration.sum(secondLookDelay, Duration.times(took, diagnosis.verdict === "ok" ? 1 : 2))
  if (!needsSecondLook(diagnosis) || Duration.isLessThan(yield* timeLeft(contact), needed)) return [first]
  const second = yield* Effect.result(Effect.delay(look, secondLookDelay))
  return Result.isSuccess(second) ? [first, second.success] : [first]
})

const takeLook = Effect.fnUntraced(function* (
  contact: Contact,
  session: EngineSession,
  keepsAnswers: boolean
): Effect.fn.Return<Look, CliFailure, Scope.Scope> {
  const { groups } = session
  const inspect = inspectInTime(contact, session, keepsAnswers)
  if (groups === undefined) {
    const look = yield* Effect.mapError(inspect, (problem) => explainProblem(contact, problem))
    if (look !== undefined) return look
    const detail = `the driver of ${contact.kind.title} has neither inspect nor groups, so it cannot be checked`
    return yield* new CliFailure({ code: exitCode.refused, detail })
  }
  // A refusal ends the look at once. A node that merely cannot show its groups may still tell why.
  const survey = Effect.tap(Effect.result(surveyNodes(contact, session, groups)), (result) =>
    Result.isFailure(result) && result.failure.code !== exitCode.unreachable
      ? Effect.fail(result.failure)
      : Effect.void
  )
  const [surveyed, inspected] = yield* Effect.all([survey, Effect.result(inspect)], { concurrency: 2 })
  const look = Result.getOrUndefined(inspected)
  if (Result.isFailure(surveyed))
    return look === undefined
      ? yield* Result.isFailure(inspected) ? explainProblem(contact, inspected.failure) : surveyed.failure
      : { ...look, nodesProblem: surveyed.failure.detail }
  const { nodes } = surveyed.success
  if (look !== undefined) return { ...look, nodes }
  const unreachable = yield* Effect.forEach(
    new Set(nodes.flatMap((node) => node.groups.map(({ group }) => group))),
    (group) => unreachableReplicas(groups, group),
    { concurrency: 16 }
  )
  return {
    problem: Result.isFailure(inspected) ? inspected.failure : undefined,
    nodes,
    unreachable: unreachable.flatMap((found) => Array.from(found))
  }
})

/** With a short `--timeout`, the members still get most of it. */
const inspectInTime = Effect.fnUntraced(function* (
  contact: Contact,
  { inspect, inspectTimeout = usualInspectTimeout }: EngineSession,
  keepsAnswers: boolean
) {
  if (inspect === undefined) return undefined
  const most = Duration.times(yield* timeLeft(contact), 0.8)
  const timeout = Duration.min(most, Duration.max(contact.timeout, inspectTimeout))
  let answers: unknown
  const onAnswers = keepsAnswers ? (given: unknown) => void (answers = given) : undefined
  const reading = yield* inTime(contact, inspect({ timeout, readsData: true, onAnswers }), Duration.infinity)
  return { answers, reading }
})
