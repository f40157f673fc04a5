/** Finds and asks the nodes of one survey, and keeps their answers. */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Result } from "effect"

import type { MemberSilence } from "../../EngineReading.ts"
import { isDowngrade } from "../core/isDowngrade.ts"
import { silenceOf } from "../core/silenceOf.ts"
import type { Reason } from "../transferLeadership.ts"
import { clusterView } from "./core/clusterView.ts"
import { type ClusterView, isChanging } from "./core/view/ClusterView.ts"
import type { Memory } from "./core/whomToAsk.ts"
import type { Follow, RaftReader } from "./RaftReader.ts"
import type { ListedMember, NodeAnswers, NodeState } from "./RaftSurvey.ts"

/** An election takes up to twice the default election timeout of 1 s. */
const settleMillisMax = 2500

const pauseMillis = 150

const guessTimeoutMax = Duration.millis(1200)

/** Nodes that one inspection asks at most. */
const nodesMax = 100

/** The time that is left, at least 1 ms. */
export const until = (dueMillis: number) =>
  Effect.map(monotonicMillis, (now) => Duration.millis(Math.max(1, Math.round(dueMillis - now))))

const keyOf = ({ id, peerAddress }: ListedMember) => `${id} ${peerAddress}`

const hasPeer = (nodes: ReadonlyArray<Pick<NodeState, "peerAddress">>, address: string | undefined) =>
  address !== undefined && nodes.some(({ peerAddress }) => peerAddress === address)

/**
 * The local node's id may be another node's by now, and some members may have no known origin. Behind a load balancer,
 * the member that gave the list was taken for the local one, and another may have given the status.
 */
const stillToAsk = <State extends NodeState>(
  reader: RaftReader<State>,
  view: ClusterView<State>,
  known: ReadonlySet<string>
) => {
  const missed = view.members.filter((member) => member.answers === undefined && known.has(keyOf(member)))
  return [...missed.map(({ origin }) => [origin, undefined] as const), ...(reader.guess?.(view) ?? [])]
}

/** The nodes of one survey. `askAll` asks each once; `settle` asks again while the view may change. */
export const makeNodes = <State extends NodeState>(
  reader: RaftReader<State>,
  memory: Memory,
  firstTimeout: Duration.Duration
) => {
  const { local } = reader
  const remembered = memory.members
  const answers = new Map<string, NodeAnswers<State> & { readonly atMillis: number }>()
  const failures = new Map<string, Reason>()
  const asked = new Set<string>()
  const known = new Set(remembered.map(keyOf))
  // That member is asked at the configured URL, which may be the only one that we can reach.
  let localId = remembered.find(({ origin }) => origin === local)?.id

  const survey = () => ({ local, answers: [...answers.values()], silences: silencesOf(failures), remembered })
  const view = () => clusterView(survey())

  const askEach = (origins: ReadonlyArray<string | undefined>, due: number): Effect.Effect<void> =>
    Effect.forEach(origins, (origin) => askOne(origin, due), { concurrency: "unbounded", discard: true })

  const askOne = Effect.fnUntraced(function* (origin: string | undefined, due: number, sought?: string) {
    if (origin === undefined || asked.has(origin) || asked.size >= nodesMax || isDowngrade(local, origin)) return
    asked.add(origin)
    const follow: Follow = (members, self) =>
      Effect.suspend(() => {
        // A node of another cluster may have taken over a member's address. Our login must not go to that cluster's members.
        const isOurs = members.filter((member) => known.has(keyOf(member))).length >= 2
        if (origin !== local && !isOurs && !hasPeer(members, sought)) return Effect.void
        if (origin === local) localId = self ?? localId
        for (const member of members) known.add(keyOf(member))
        return askEach(
          members.filter(({ id }) => id !== localId).map((member) => member.origin),
          due
        )
      })
    const timeout = Duration.min(sought === undefined ? firstTimeout : guessTimeoutMax, yield* until(due))
    const answer = yield* Effect.result(reader.ask(origin, timeout, follow))
    if (Result.isFailure(answer)) failures.set(keyOfFailure(origin, sought, answer.failure), answer.failure)
    else if (sought === undefined || hasPeer([answer.success, ...answer.success.members], sought))
      answers.set(origin, { origin, first: answer.success, atMillis: yield* monotonicMillis })
  })

  const askAgain = Effect.fnUntraced(function* (earlier: NodeAnswers<State> & { atMillis: number }, due: number) {
    const { atMillis, first, last = first, origin } = earlier
    const millisBetween = Math.round((yield* monotonicMillis) - atMillis)
    const answer = yield* Effect.result(reader.askAgain(origin, last, yield* until(due)))
    if (Result.isSuccess(answer)) {
      // A load balancer may pass the request to another member.
      if (answer.success !== last && answer.success.id === last.id)
        answers.set(origin, { ...earlier, last: answer.success, millisBetween })
      // Little time was left for this answer, so a timeout proves nothing.
    } else if (answer.failure._tag !== "TimedOut" && answers.delete(origin)) failures.set(origin, answer.failure)
  })

  const askAll = Effect.fnUntraced(function* (due: number) {
    yield* askEach([local, ...remembered.map(({ origin }) => origin), ...memory.twins], due)
    const rest = stillToAsk(reader, view(), known)
    yield* Effect.forEach(rest, ([origin, sought]) => askOne(origin, due, sought), { concurrency: 16 })
  })
  const settle = (due: number) =>
    pollAgain(reader, view, due, (end) =>
      Effect.forEach([...answers.values()], (earlier) => askAgain(earlier, end), { concurrency: "unbounded" })
    )
  return { askAll, settle, survey, view, failures }
}

const pollAgain = Effect.fnUntraced(function* <State extends NodeState>(
  { isUnsure, pollsAgainAtOnce }: RaftReader<State>,
  view: () => ClusterView<State>,
  due: number,
  poll: (endMillis: number) => Effect.Effect<unknown>
) {
  const end = Math.min(due, (yield* monotonicMillis) + settleMillisMax)
  let pause = pollsAgainAtOnce === true ? 0 : pauseMillis
  for (let now = view(); isChanging(now) || isUnsure(now); now = view()) {
    if ((yield* monotonicMillis) + 2 * pauseMillis > end) return
    yield* Effect.delay(poll(end), pause)
    pause = pauseMillis
  }
})

/** A node that is loading cannot say who it is, but it was found on the host of the member that was sought. */
const keyOfFailure = (origin: string, sought: string | undefined, reason: Reason): string =>
  sought !== undefined && silenceFor(reason).cause === "loading" ? sought : origin

const silencesOf = (failures: ReadonlyMap<string, Reason>) =>
  new Map([...failures].map(([origin, reason]) => [origin, silenceFor(reason)]))

/** What a failed request says about a member. */
export const silenceFor = (reason: Reason): MemberSilence => {
  const detail = "detail" in reason ? reason.detail : reason.message
  if (reason._tag === "Unauthorized") return { cause: "login", detail }
  return /store is not open|etcdserver: not capable/.test(detail) ? { cause: "loading", detail } : silenceOf(detail)
}
