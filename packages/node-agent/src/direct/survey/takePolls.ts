/** Asks the members of an engine, once or twice. It judges nothing. */
import { Duration, Effect, Result, type Scope } from "effect"

import { CliFailure, exitCode } from "../../cli/exit.ts"
import { type EngineSession, usualInspectTimeout } from "../../engines/EngineSession.ts"
import { unreachableReplicas } from "../../engines/groups/readGroups.ts"
import { isStarved, withStalls } from "../../engines/runningTime.ts"
import { type Contact, explainProblem, inTime, timeLeft } from "../contact/Contact.ts"
import { tooSlow } from "../contact/tooSlow.ts"
import { dependsOnSpeed, judgePoll, type JudgeOptions, mayBeOurFault, needsSecondPoll } from "./judgePolls.ts"
import type { Poll } from "./Recording.ts"
import { surveyNodes } from "./surveyGroups.ts"

/** Longer than most elections. */
const secondPollDelay = Duration.seconds(2)

/**
 * Polls twice if the first poll finds only what may pass by itself, and there is time. Fails with one sentence if
 * nothing can be read, or if this process was too slow to tell whose fault a problem is.
 */
export const takePolls = Effect.fnUntraced(function* (
  contact: Contact,
  session: EngineSession,
  options: JudgeOptions & { readonly keepsAnswers?: boolean | undefined }
): Effect.fn.Return<readonly [Poll, ...Array<Poll>], CliFailure, Scope.Scope> {
  const poll = withStalls((stalls) =>
    Effect.map(takePoll(contact, session, options.keepsAnswers === true), (seen) => ({
      seen,
      stalls: stalls()
    }))
  )
  const first = yield* poll
  const { diagnosis } = judgePoll(first.seen, options)
  const isInDoubt = isStarved(first.stalls) && mayBeOurFault([first.seen], options)
  const delay = needsSecondPoll(diagnosis) ? secondPollDelay : Duration.zero
  const neededMillis = Duration.toMillis(delay) + first.stalls.elapsedMillis * (diagnosis.verdict === "ok" ? 1 : 2)
  const pollsAgain =
    (needsSecondPoll(diagnosis) || isInDoubt) && Duration.toMillis(yield* timeLeft(contact)) >= neededMillis
  const again = pollsAgain ? Result.getOrUndefined(yield* Effect.result(Effect.delay(poll, delay))) : undefined
  // The second poll has less time, so its failure proves nothing.
  const second = again?.seen.problem === undefined ? again : undefined
  const polls = second === undefined ? ([first.seen] as const) : ([first.seen, second.seen] as const)
  const { seen, stalls } = second ?? first
  // A timeout that the first poll has met without a stall is not ours.
  const isEnginesTimeout = () => !isStarved(first.stalls) && dependsOnSpeed(first.seen, options)
  const isUnsettled =
    isStarved(stalls) && dependsOnSpeed(seen, options) && mayBeOurFault(polls, options) && !isEnginesTimeout()
  return isUnsettled ? yield* tooSlow(stalls) : polls
})

const takePoll = Effect.fnUntraced(function* (
  contact: Contact,
  session: EngineSession,
  keepsAnswers: boolean
): Effect.fn.Return<Poll, CliFailure, Scope.Scope> {
  const { groups } = session
  const inspect = inspectInTime(contact, session, keepsAnswers)
  if (groups === undefined) {
    const poll = yield* Effect.mapError(inspect, (problem) => explainProblem(contact, problem))
    if (poll !== undefined) return poll
    const detail = `the driver of ${contact.kind.title} has neither inspect nor groups, so it cannot be checked`
    return yield* new CliFailure({ code: exitCode.refused, detail })
  }
  // A refusal ends the poll at once. A node that merely cannot show its groups may still tell why.
  const survey = Effect.tap(Effect.result(surveyNodes(contact, session, groups)), (result) =>
    Result.isFailure(result) && result.failure.code !== exitCode.unreachable ? Effect.fail(result.failure) : Effect.void
  )
  const [surveyed, inspected] = yield* Effect.all([survey, Effect.result(inspect)], { concurrency: 2 })
  const poll = Result.getOrUndefined(inspected)
  if (Result.isFailure(surveyed))
    return poll === undefined
      ? yield* Result.isFailure(inspected) ? explainProblem(contact, inspected.failure) : surveyed.failure
      : { ...poll, nodesProblem: surveyed.failure.detail }
  const { nodes } = surveyed.success
  if (poll !== undefined) return { ...poll, nodes }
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
