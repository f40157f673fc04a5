/** Brings questions about shards to the node that coordinates, and answers those of others while this one does. */
import { Election } from "@coterie/election"
import { PeerCalls } from "@coterie/membership"
import { Duration, Effect, Result, Schedule, Schema } from "effect"

import type { ShardCoordinator } from "./coordinateShards.ts"
import { describeShards } from "./describeShards.ts"
import { type DirectoryAnswer, DirectoryQuestion, DirectoryReply } from "./directoryMessages.ts"
import { callName } from "./shardMessages.ts"
import { DirectoryUnavailable, type ShardsUnknown } from "./shardReports.ts"

/** A thousand shards with long names. */
const replyBytesMax = 1_048_576
const answerTimeout = Duration.seconds(2)
/** Most changes of leadership are over by then. */
const patience = Duration.seconds(5)

const decodeQuestion = Schema.decodeUnknownEffect(DirectoryQuestion)
const decodeReply = Schema.decodeUnknownEffect(DirectoryReply)
const encodeReply = Schema.encodeEffect(DirectoryReply)

/** Answers until the scope closes, and returns how to ask. */
export const answerQuestions = Effect.fnUntraced(function* (coordinator: ShardCoordinator) {
  const election = yield* Election
  const calls = yield* PeerCalls
  const { self } = election

  const answerHere = (question: DirectoryQuestion) =>
    Effect.map(
      coordinator.read((state, nowMillis) => describeShards(state, question, nowMillis)),
      (answer) =>
        answer ??
        Result.fail(new DirectoryUnavailable({ detail: `${self} does not coordinate shards at the moment` }))
    )
  yield* calls.answer(callName.describe, (_, payload) =>
    decodeQuestion(payload).pipe(Effect.flatMap(answerHere), Effect.flatMap(encodeReply), Effect.orDie)
  )

  const askLeader = Effect.fnUntraced(function* (question: DirectoryQuestion) {
    const { leader } = yield* election.leadership
    if (leader === undefined)
      return yield* new DirectoryUnavailable({ detail: `${self} knows of no leader, so nobody coordinates` })
    if (leader === self) return yield* answerHere(question)
    return yield* calls
      .call(leader, { name: callName.describe, payload: question, timeout: answerTimeout, replyBytesMax })
      .pipe(
        Effect.flatMap(decodeReply),
        Effect.mapError(
          ({ message }) =>
            new DirectoryUnavailable({
              detail: `${leader}, which leads, does not tell about shards: ${message}`
            })
        )
      )
  })
  return (
    question: DirectoryQuestion
  ): Effect.Effect<DirectoryAnswer, DirectoryUnavailable | ShardsUnknown> =>
    askLeader(question).pipe(
      Effect.flatMap(Effect.fromResult),
      Effect.retry({
        while: ({ _tag }) => _tag === "DirectoryUnavailable",
        schedule: Schedule.upTo(Schedule.spaced("200 millis"), { duration: patience })
      })
    )
})
