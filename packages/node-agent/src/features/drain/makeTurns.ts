/**
 * Builds `Turns` from the restart that the agents' leader has stored. A move registers before it asks for the turn, and
 * a restart stores its turn before it asks for the moves. So at least one of them sees the other.
 */
import { askLeader } from "@coterie/election"
import { Membership, PeerCall, PeerCalls } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Effect, Result, Schedule, Schema } from "effect"

import { gather, livingAgents } from "../../peers/gather.ts"
import { openIntents } from "./intents/Intents.ts"
import { namesInTurn } from "./intents/Turn.ts"
import { InTurn, type RunningMove, type Turns } from "./Turns.ts"

const Names = Schema.Array(Schema.String)

const turnCall = PeerCall.make({ name: "turns.nodes", reply: Names, error: Schema.String })

/** Asks an agent for one of its moves that concerns these nodes. */
const movesCall = PeerCall.make({
  name: "turns.moves",
  request: Names,
  reply: Schema.NullOr(Schema.String),
  timeout: "3 seconds"
})

const firstIn = (turn: ReadonlyArray<string>, nodes: RunningMove["nodes"]): string | undefined =>
  (nodes ?? turn).find((node) => turn.includes(node))

/** Answers the other agents until the scope closes. */
export const makeTurns = Effect.gen(function* () {
  const ask = yield* openTurn
  // Leaders must leave a stopping node even while the agents have no leader. A turn's drain still holds then,
  // and no loop starts a move without the leader.
  const read = Effect.map(ask, (turn) => turn ?? [])
  const running = new Set<{ readonly move: RunningMove }>()
  const sources: Array<Effect.Effect<ReadonlyArray<RunningMove>>> = []
  const askForMoves = yield* shareMoves(
    Effect.map(
      Effect.suspend(() => Effect.all(sources)),
      (lists) => [...Array.from(running, ({ move }) => move), ...lists.flat()]
    )
  )
  let known: ReadonlySet<string> = new Set()
  const { get: nodes } = yield* makeSteadyCache(
    Effect.match(read, { onSuccess: (turn) => (known = new Set(turn)), onFailure: () => known }),
    "1 second"
  )
  // A leader that has just been elected needs a moment to read what is stored.
  const readWithRetries = Effect.retry(read, Schedule.upTo(Schedule.spaced("100 millis"), { duration: "2 seconds" }))
  const whyNotNow: Turns["Service"]["whyNotNow"] = (names) =>
    Effect.match(readWithRetries, {
      onSuccess: (turn) => {
        const node = firstIn(turn, names)
        return node === undefined
          ? undefined
          : `${node} is being restarted; if that restart has stopped, repeat it or run coterie restart --cancel`
      },
      onFailure: unknownTurn
    })
  return {
    nodes,
    confirmed: Effect.orElseSucceed(ask, () => undefined),
    whyNotNow,
    guard: Effect.fnUntraced(function* <A, E, R>(move: RunningMove, step: Effect.Effect<A, E, R>) {
      const entry = { move }
      const guarded = Effect.gen(function* () {
        running.add(entry)
        const detail = yield* whyNotNow(move.nodes)
        return detail === undefined ? yield* step : yield* new InTurn({ detail })
      })
      return yield* Effect.ensuring(
        guarded,
        Effect.sync(() => running.delete(entry))
      )
    }),
    register: (moves) => Effect.sync(() => void sources.push(moves)),
    obstacle: Effect.matchEffect(read, {
      onSuccess: (turn) => (turn.length === 0 ? Effect.undefined : askForMoves(turn)),
      onFailure: (cause) => Effect.succeed(unknownTurn(cause))
    })
  } satisfies Turns["Service"]
})

const unknownTurn = (cause: string): string => `it is not known whether a node is being restarted: ${cause}`

/**
 * Returns how to read the names of the nodes that are in their turn. That gives undefined without a leader, and fails
 * with a sentence if the leader cannot read its own store.
 */
const openTurn = Effect.gen(function* () {
  const opened = yield* Effect.result(openIntents)
  const none: Effect.Effect<ReadonlyArray<string> | undefined, string> = Effect.succeed([])
  if (Result.isFailure(opened)) return none
  const { election, intents } = opened.success
  const calls = yield* PeerCalls
  const here = () =>
    Effect.mapBoth(intents.restart.read, {
      onSuccess: namesInTurn,
      onFailure: ({ message }) => message
    })
  yield* turnCall.serve(calls, here)
  return Effect.catchTag(askLeader(turnCall, { election, calls, here })(), "NoLeader", () => Effect.undefined)
})

/** Serves this agent's moves. Returns how to find a move of any agent that concerns a turn. */
const shareMoves = Effect.fnUntraced(function* (moves: Effect.Effect<ReadonlyArray<RunningMove>>) {
  const { members, self } = yield* Membership
  const calls = yield* PeerCalls
  const here = (turn: ReadonlyArray<string>) =>
    Effect.map(moves, (all) => all.find(({ nodes }) => firstIn(turn, nodes) !== undefined)?.what ?? null)
  yield* movesCall.serve(calls, here)
  return Effect.fnUntraced(function* (turn: ReadonlyArray<string>) {
    const { answers, silent } = yield* gather(new Set([self, ...livingAgents(yield* members)]), (agent) =>
      agent === self ? here(turn) : movesCall.call(calls, agent, turn)
    )
    // An agent without this feature lacks the call, and moves nothing.
    const unknown = silent.find(({ error }) => error.reason !== "no_answer")?.agent
    return (
      answers.find(({ value }) => value !== null)?.value ??
      (unknown === undefined ? undefined : `the agent ${unknown} does not say whether it is moving anything`)
    )
  })
})
