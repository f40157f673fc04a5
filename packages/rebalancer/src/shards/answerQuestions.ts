/** Brings questions about shards to the node that coordinates, and answers those of others while this one does. */
import { askLeader, Election } from "@coterie/election"
import { PeerCalls } from "@coterie/membership"
import { Duration, Effect } from "effect"

import type { ShardCoordinator } from "./coordinator/coordinateShards.ts"
import { describeShards } from "./coordinator/describeShards.ts"
import { describeCall, type DirectoryAnswer, type DirectoryQuestion } from "./directoryMessages.ts"
import { DirectoryUnavailable, type ShardsUnknown } from "./shardReports.ts"

/** Most changes of leadership are over by then. */
const coordinatorTimeout = Duration.seconds(5)

/** Answers until the scope closes, and returns how to ask. */
export const answerQuestions = Effect.fnUntraced(function* (coordinator: ShardCoordinator) {
  const election = yield* Election
  const calls = yield* PeerCalls
  const { self } = election

  const here = Effect.fnUntraced(function* (question: DirectoryQuestion) {
    const answer = yield* coordinator.read((state, nowMillis) => describeShards(state, question, nowMillis))
    if (answer !== undefined) return yield* Effect.fromResult(answer)
    return yield* new DirectoryUnavailable({ detail: `${self} does not coordinate shards at the moment` })
  })
  yield* describeCall.serve(calls, here)

  const ask = askLeader(describeCall, {
    election,
    calls,
    here,
    patience: coordinatorTimeout,
    isTransient: ({ _tag }) => _tag === "DirectoryUnavailable"
  })
  return (question: DirectoryQuestion): Effect.Effect<DirectoryAnswer, DirectoryUnavailable | ShardsUnknown> =>
    Effect.catchTag(ask(question), "NoLeader", ({ detail }) =>
      Effect.flatMap(election.explainWait ?? Effect.undefined, (wait) =>
        Effect.fail(
          new DirectoryUnavailable({
            detail:
              wait === undefined
                ? `${detail}, so the shards cannot be listed`
                : `no process coordinates the shards: ${wait}`
          })
        )
      )
    )
})
