/**
 * Stores the marks, and spreads them to all agents. A mark says that a replica's data is damaged or in doubt;
 * `health/core/judgeData.ts` says what sets one.
 *
 * A mark cannot live only beside its replica, because the disk that has damaged the data may refuse the mark too. Say
 * n2's disk is full, and its replica has lost rows. If n2 alone knew that, it would forget it at its next boot, and
 * serve the damaged data again. Nor can a mark wait for a coordinator or a quorum, since clients must stay away at
 * once.
 *
 * So every agent keeps all marks, up to 4,000, and any agent may change one:
 *
 * - `change` takes effect in this agent's memory at once. `share` writes the marks to its disk, and sends each living
 *   agent those that it has not confirmed yet. One disk is enough for success, and it need not be n2's.
 *   `health/watchDamage.ts` repeats `share` at each interval, which reaches the agents that were down.
 * - After a boot, an agent fetches the others' marks while its host still waits to start the replicas
 *   (`fenceEnded.ts`). That is how n2 gets its own mark back.
 * - Each change raises the mark's `revision`. The higher revision wins, and a set mark wins a tie, so the order of the
 *   messages does not matter (`model/core/marks.ts`).
 * - Clearing a mark is a change too, and the cleared mark stays on record while there is room. If it were deleted while
 *   n3 is down, n3 would return and spread the old mark again.
 */
import { Membership, PeerCall, PeerCalls } from "@coterie/membership"
import { Array as Arr, Effect, Queue, Schema, Semaphore } from "effect"

import { toSentence } from "../../../hosting/replicaFailure.ts"
import { gather, livingAgents } from "../../../peers/gather.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { markKey, type MarkKind, type Marks, mergeMarks } from "../model/core/marks.ts"
import { Mark } from "../model/Mark.ts"
import { readState, stateWriter } from "./stateFile.ts"

const Content = Schema.Struct({ schema: Schema.Literal("replica-marks/v1"), marks: Schema.Array(Mark) })

const limits = { timeout: "2 seconds", isSlow: true, replyBytesMax: 8_388_608 } as const

const listCall = PeerCall.make({ name: "replicas.marks", reply: Schema.Array(Mark), ...limits })

const storeCall = PeerCall.make({
  name: "replicas.store-marks",
  request: Schema.Array(Mark),
  error: Schema.String,
  ...limits
})

/** So many fit in one request. */
const marksPerCall = 50

export type MarkStore = Effect.Success<ReturnType<typeof openMarkStore>>

/** Serves the other agents until the scope closes. */
export const openMarkStore = Effect.fnUntraced(function* (path: string) {
  const { members, self } = yield* Membership
  const calls = yield* PeerCalls
  const { required } = yield* Overrides
  const { current, learn, nextChange, save } = yield* openMarkFile(path)
  yield* listCall.serve(calls, () => Effect.sync(() => [...current().values()]))
  // Without keys anyone could send marks, so they are refused wherever a drain is.
  yield* storeCall.serve(calls, (marks) =>
    required.pipe(Effect.andThen(learn(marks)), Effect.andThen(save), toSentence)
  )
  const storedAt = new Map<string, Marks>()
  const storeAt = Effect.fnUntraced(function* (agent: string) {
    if (agent === self) return yield* Effect.timeout(save, limits.timeout)
    const marks = current()
    if (storedAt.get(agent) === marks) return
    const news = [...marks].flatMap(([key, mark]) => (storedAt.get(agent)?.get(key) === mark ? [] : mark))
    for (const chunk of Arr.chunksOf(news, marksPerCall)) yield* storeCall.call(calls, agent, chunk)
    storedAt.set(agent, marks)
  })
  return {
    current,
    nextChange,
    /** It takes effect here at once. */
    change: (mark: Omit<Mark, "revision"> & { readonly kind: MarkKind }) =>
      Effect.suspend(() =>
        learn([{ ...mark, revision: (current().get(markKey(mark, mark.kind))?.revision ?? 0) + 1 }])
      ),
    /** Brings the living agents up to date, and returns whether any agent has all marks on disk. */
    share: Effect.gen(function* () {
      if (current().size === 0) return true
      return (yield* gather(livingAgents(yield* members), storeAt)).answers.length > 0
    }),
    learnFrom: (agent: string) =>
      agent === self ? Effect.void : Effect.ignore(Effect.flatMap(listCall.call(calls, agent), learn))
  }
})

const openMarkFile = Effect.fnUntraced(function* (path: string) {
  const empty = { schema: "replica-marks/v1", marks: [] } as const
  const stored = yield* readState(path, Content, empty, "to rely on the other agents' copies")
  const lock = yield* Semaphore.make(1)
  const write = stateWriter(path)
  let marks = mergeMarks(new Map(), stored.marks)
  let saved = marks
  const news = yield* Queue.sliding<void>(1)
  return {
    current: () => marks,
    nextChange: Queue.take(news),
    learn: (heard: ReadonlyArray<Mark>) =>
      Effect.sync(() => {
        const before = marks
        marks = mergeMarks(before, heard)
        if (marks !== before) Queue.offerUnsafe(news, undefined)
      }),
    save: Effect.gen(function* () {
      const next = marks
      if (next !== saved) yield* write({ ...stored, marks: [...next.values()] })
      saved = next
    }).pipe(lock.withPermits(1))
  }
})
