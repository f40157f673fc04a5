/** Surveys one Raft cluster: asks every node at once, and asks again for a moment while the answers may be about to change. */
import { monotonicMillis } from "@coterie/membership"
import { Clock, Duration, Effect, Fiber, Result } from "effect"

import { Unavailable } from "../../ConsensusGroups.ts"
import { isDowngrade } from "../../core/isDowngrade.ts"
import type { MemberSilence } from "../../EngineReading.ts"
import { silenceOf } from "../core/silenceOf.ts"
import type { EngineTls } from "../optionFields.ts"
import type { Reason } from "../transferLeadership.ts"
import { ownChain, readChains, readPeerChain } from "./certificates.ts"
import {
  type Answers,
  type ClusterView,
  clusterView,
  isChanging,
  type MemberView,
  unwellOf
} from "./core/clusterView.ts"
import { isValidAt } from "./core/expiry.ts"
import {
  announcedToTry,
  atOwnAddresses,
  type Memory,
  memoryOf,
  securePeerOrigins,
  silentButReached
} from "./core/whomToAsk.ts"
import type { SurveyCluster } from "./inspectGroups.ts"
import type { LeaderReport, ListedMember, Looks, NodeState, PeerPort, RaftSurvey } from "./RaftSurvey.ts"
import type { Validity } from "./Validity.ts"

/** Asks the members that a node has listed; `self` is that node's id. */
export type Follow = (members: ReadonlyArray<ListedMember>, self: string | undefined) => Effect.Effect<void>

/** What an engine supplies. */
export interface RaftReader<State extends NodeState, Data = unknown> {
  /** Origin of the configured node. */
  readonly local: string
  readonly tls: EngineTls | undefined
  /** Asks a node everything. Runs `follow` as soon as it has the node's list, even if other requests hang. */
  readonly ask: (origin: string, timeout: Duration.Duration, follow: Follow) => Effect.Effect<State, Reason>
  /** Asks a node for what changes within seconds. */
  readonly askAgain: (
    origin: string,
    before: State,
    timeout: Duration.Duration
  ) => Effect.Effect<State, Reason>
  /** Origins that no node has announced, each with a peer address that the node there must have or list. A reader with a login must not guess. */
  readonly guess?: ((view: ClusterView<State>) => ReadonlyMap<string, string>) | undefined
  /** What a node without members is waiting for, and what to check. */
  readonly whyNotJoined?: (state: State) => string
  /** Asks a member's peer port who is there. */
  readonly askPeerPort?: (
    member: MemberView<State>,
    timeout: Duration.Duration
  ) => Effect.Effect<PeerPort | undefined>
  /** Asks the leader how far the members with these ids are. */
  readonly askLeader?: (
    leader: Answers<State>,
    ids: ReadonlyArray<string>,
    timeout: Duration.Duration
  ) => Effect.Effect<LeaderReport | undefined>
  /** Whether one of the engine's rules needs another answer to be sure. */
  readonly isUnsure: (view: ClusterView<State>) => boolean
  /** The second look follows the first at once, because a healthy cluster needs it and gains nothing by a pause. */
  readonly looksAgainAtOnce?: boolean
  /** Reads the members' data, so that damage and differences show. */
  readonly askData: (view: ClusterView<State>, timeout: Duration.Duration) => Effect.Effect<Data>
}

/** Shares of the timeout: how long a node has for its first answer, from when it is asked, when peer ports are asked at the latest, and when all answers are due. */
const [firstShare, peerShare, lastShare] = [0.6, 0.45, 0.95]
/** An election takes up to twice the default election timeout of 1 s. */
const settleMillisMax = 2500
const pauseMillis = 150
/** A firewall may drop what goes to a peer port, and a healthy cluster must not wait long for that. */
const peerTimeoutMax = Duration.millis(700)
/** A member logs each handshake that lacks a peer's certificate, so those of a healthy cluster are rare. */
const peerRestMillis = 3_600_000
/** A healthy cluster is checked within 3 s. */
const dataTimeoutMax = Duration.millis(1500)
/** Behind NAT a host may not reach its own public address, so a timeout proves nothing, and is not waited for long. */
const announcedTimeoutMax = Duration.millis(500)
const guessTimeoutMax = Duration.millis(1200)
/** Nodes that one inspection asks at most. */
const nodesMax = 100

/** Makes the survey of one group. It remembers the members, so it still finds the others when the local node is down. */
export const makeSurveyCluster = <State extends NodeState, Data>(
  reader: RaftReader<State, Data>
): SurveyCluster<RaftSurvey<State, Data>> => {
  let memory: Memory = { members: [], twins: [] }
  const readPeerChains = makeReadPeerChains(reader.tls)
  return Effect.fnUntraced(function* ({ readsData = false, timeout }) {
    const due = (yield* monotonicMillis) + lastShare * Duration.toMillis(timeout)
    const nodes = makeNodes(
      reader,
      memory,
      Duration.millis(Math.round(firstShare * Duration.toMillis(timeout)))
    )
    const asking = yield* Effect.forkChild(nodes.askAll(due))
    const probing = yield* Effect.forkChild(
      Effect.gen(function* () {
        // A member that hangs would leave no time to ask its peer port afterwards.
        yield* Effect.timeoutOption(Fiber.await(asking), Duration.times(timeout, peerShare))
        if (nodes.view().running.length === 0) yield* Fiber.await(asking)
        const [early, left] = [nodes.view(), yield* until(due)]
        return yield* Effect.all(
          {
            peerChains: readPeerChains(early, left, readsData),
            peerPorts: askPeerPorts(reader, early, left)
          },
          { concurrency: 2 }
        )
      })
    )
    yield* Fiber.join(asking)
    const [first, left] = [nodes.view(), yield* until(due)]
    if (first.members.length === 0) return yield* nodes.failures.get(reader.local) ?? notJoined(reader, first)
    const [handshakes, peers, announcedSilence, leaderReport] = yield* Effect.all(
      [
        readChains(
          first.running.map(({ origin }) => origin),
          reader.tls,
          left
        ),
        Fiber.join(probing),
        askAnnounced(reader, first, left),
        askAboutSilent(reader, first, left),
        nodes.settle(due)
      ],
      { concurrency: "unbounded" }
    )
    const survey = { ...nodes.survey(), ...peers, handshakes, announcedSilence, leaderReport }
    const view = clusterView(survey)
    memory = memoryOf(view)
    const data = readsData
      ? yield* reader.askData(
          atOwnAddresses(view, announcedSilence ? undefined : announcedToTry(first)),
          Duration.min(yield* until(due), dataTimeoutMax)
        )
      : undefined
    return { ...survey, data, ownChain: ownChain(reader.tls), atMillis: yield* Clock.currentTimeMillis }
  })
}

const notJoined = <State extends NodeState>(reader: RaftReader<State>, { strays }: ClusterView<State>) => {
  const why = strays[0] && reader.whyNotJoined?.(strays[0].last)
  return new Unavailable({
    detail: `the node has not joined a cluster: ${why ?? "check that the nodes it is to join run, and that it reaches their peer addresses"}`
  })
}

const makeReadPeerChains = (tls: EngineTls | undefined) => {
  let kept:
    | { readonly chains: Map<string, ReadonlyArray<Validity>>; readonly untilMillis: number }
    | undefined
  return Effect.fnUntraced(function* (
    view: ClusterView<NodeState>,
    timeout: Duration.Duration,
    isThorough: boolean
  ) {
    const now = yield* monotonicMillis
    const isWell = unwellOf(view).length === 0
    if (kept !== undefined && now < kept.untilMillis && isWell && !isThorough) return kept.chains
    const wait = isWell ? Duration.min(timeout, peerTimeoutMax) : timeout
    const chains = new Map(
      yield* Effect.forEach(
        securePeerOrigins(view),
        (origin) => Effect.map(readPeerChain(origin, tls, wait), (chain) => [origin, chain] as const),
        { concurrency: "unbounded" }
      )
    )
    const atMillis = yield* Clock.currentTimeMillis
    const isCalm =
      isWell &&
      [...chains.values()].every(
        (chain) => isValidAt(chain, atMillis + peerRestMillis) && !namesOtherHost(chain)
      )
    kept = isCalm ? { chains, untilMillis: now + peerRestMillis } : undefined
    return chains
  })
}

const namesOtherHost = ([leaf]: ReadonlyArray<Validity>): boolean =>
  leaf?.isForOtherHost === true && leaf.signer !== undefined

const askAnnounced = <State extends NodeState>(
  { ask }: RaftReader<State>,
  view: ClusterView<State>,
  timeout: Duration.Duration
): Effect.Effect<MemberSilence | undefined> => {
  const origin = announcedToTry(view)
  return origin === undefined
    ? Effect.undefined
    : Effect.match(
        ask(origin, Duration.min(timeout, announcedTimeoutMax), () => Effect.void),
        {
          onSuccess: () => undefined,
          onFailure: silenceFor
        }
      )
}

/** Asks only where something is wrong. */
const askPeerPorts = <State extends NodeState>(
  { askPeerPort = () => Effect.undefined }: RaftReader<State>,
  view: ClusterView<State>,
  timeout: Duration.Duration
) =>
  Effect.forEach(
    unwellOf(view),
    (member) =>
      Effect.map(askPeerPort(member, timeout), (port) =>
        port === undefined ? [] : [[member.id, port] as const]
      ),
    { concurrency: "unbounded" }
  ).pipe(Effect.map((found) => new Map(found.flat())))

/** The leader's report is kept only for the members that are silent now: another may die before the inspection ends. */
const askAboutSilent = <State extends NodeState>(
  { askLeader }: RaftReader<State>,
  view: ClusterView<State>,
  timeout: Duration.Duration
) => {
  const [leader, ids] = [view.leader?.answers, silentButReached(view)]
  return askLeader && leader && ids.length > 0 ? askLeader(leader, ids, timeout) : Effect.undefined
}

const until = (dueMillis: number) =>
  Effect.map(monotonicMillis, (now) => Duration.millis(Math.max(1, Math.round(dueMillis - now))))

const keyOf = ({ id, peerAddress }: ListedMember) => `${id} ${peerAddress}`

const hasPeer = (nodes: ReadonlyArray<Pick<NodeState, "peerAddress">>, address: string | undefined) =>
  address !== undefined && nodes.some(({ peerAddress }) => peerAddress === address)

/**
 * The local node's id may be another node's by now, and some members may have no known origin. Behind a load balancer, the member that gave
 * the list was taken for the local one, and another may have given the status.
 */
const stillToAsk = <State extends NodeState>(
  reader: RaftReader<State>,
  view: ClusterView<State>,
  known: ReadonlySet<string>
) => {
  const missed = view.members.filter((member) => member.answers === undefined && known.has(keyOf(member)))
  return [...missed.map(({ origin }) => [origin, undefined] as const), ...(reader.guess?.(view) ?? [])]
}

const makeNodes = <State extends NodeState>(
  reader: RaftReader<State>,
  memory: Memory,
  firstTimeout: Duration.Duration
) => {
  const [{ local }, remembered] = [reader, memory.members]
  const answers = new Map<string, Looks<State> & { readonly atMillis: number }>()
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
    if (origin === undefined || asked.has(origin) || asked.size >= nodesMax || isDowngrade(local, origin))
      return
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

  const askAgain = Effect.fnUntraced(function* (looks: Looks<State> & { atMillis: number }, due: number) {
    const { atMillis, first, last = first, origin } = looks
    const millisBetween = Math.round((yield* monotonicMillis) - atMillis)
    const answer = yield* Effect.result(reader.askAgain(origin, last, yield* until(due)))
    if (Result.isSuccess(answer)) {
      // A load balancer may pass the request to another member.
      if (answer.success !== last && answer.success.id === last.id)
        answers.set(origin, { ...looks, last: answer.success, millisBetween })
      // Little time was left for this answer, so a timeout proves nothing.
    } else if (answer.failure._tag !== "TimedOut" && answers.delete(origin))
      failures.set(origin, answer.failure)
  })

  const askAll = Effect.fnUntraced(function* (due: number) {
    yield* askEach([local, ...remembered.map(({ origin }) => origin), ...memory.twins], due)
    const rest = stillToAsk(reader, view(), known)
    yield* Effect.forEach(rest, ([origin, sought]) => askOne(origin, due, sought), { concurrency: 16 })
  })
  const settle = (due: number) =>
    lookAgain(reader, view, due, (end) =>
      Effect.forEach([...answers.values()], (looks) => askAgain(looks, end), { concurrency: "unbounded" })
    )
  return { askAll, settle, survey, view, failures }
}

const lookAgain = Effect.fnUntraced(function* <State extends NodeState>(
  { isUnsure, looksAgainAtOnce }: RaftReader<State>,
  view: () => ClusterView<State>,
  due: number,
  look: (endMillis: number) => Effect.Effect<unknown>
) {
  const end = Math.min(due, (yield* monotonicMillis) + settleMillisMax)
  let pause = looksAgainAtOnce === true ? 0 : pauseMillis
  for (let now = view(); isChanging(now) || isUnsure(now); now = view()) {
    if ((yield* monotonicMillis) + 2 * pauseMillis > end) return
    yield* Effect.delay(look(end), pause)
    pause = pauseMillis
  }
})

/** A node that is loading cannot say who it is, but it was found on the host of the member that was sought. */
const keyOfFailure = (origin: string, sought: string | undefined, reason: Reason): string =>
  sought !== undefined && silenceFor(reason).cause === "loading" ? sought : origin

const silencesOf = (failures: ReadonlyMap<string, Reason>) =>
  new Map([...failures].map(([origin, reason]) => [origin, silenceFor(reason)]))

const silenceFor = (reason: Reason): MemberSilence => {
  const detail = "detail" in reason ? reason.detail : reason.message
  if (reason._tag === "Unauthorized") return { cause: "login", detail }
  return /store is not open|etcdserver: not capable/.test(detail)
    ? { cause: "loading", detail }
    : silenceOf(detail)
}
