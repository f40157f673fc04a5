/**
 * Surveys one Raft cluster: asks every node at once, and asks again for a moment while the answers may be about to
 * change.
 */
import { monotonicMillis } from "@coterie/membership"
import { Clock, Duration, Effect, Fiber } from "effect"

import { Unavailable } from "../../ConsensusGroups.ts"
import type { MemberSilence } from "../../EngineReading.ts"
import { makeNodes, silenceFor, until } from "./askNodes.ts"
import { ownChain, readChains } from "./certificates.ts"
import { clusterView } from "./core/clusterView.ts"
import { type ClusterView, unwellOf } from "./core/view/ClusterView.ts"
import { announcedToTry, atOwnAddresses, type Memory, memoryOf, reachedOnlyByPeers } from "./core/whomToAsk.ts"
import type { SurveyCluster } from "./inspectGroups.ts"
import { makeReadPeerChains } from "./peerChains.ts"
import type { RaftReader } from "./RaftReader.ts"
import type { NodeState, RaftSurvey } from "./RaftSurvey.ts"

/**
 * Shares of the timeout: how long a node has for its first answer, from when it is asked, when peer ports are asked at
 * the latest, and when all answers are due.
 */
const firstShare = 0.6
const peerShare = 0.45
const lastShare = 0.95

/** The share that reading the members' data takes at most. */
const dataShare = 0.5

/** Behind NAT a host may not reach its own public address, so a timeout proves nothing, and is not waited for long. */
const announcedTimeoutMax = Duration.millis(500)

/** Makes the survey of one group. It remembers the members, so it still finds the others when the local node is down. */
export const makeSurveyCluster = <State extends NodeState, Data>(
  reader: RaftReader<State, Data>
): SurveyCluster<RaftSurvey<State, Data>> => {
  let memory: Memory = { members: [], twins: [] }
  const readPeerChains = makeReadPeerChains(reader.tls)
  return Effect.fnUntraced(function* ({ isFileDamaged, readsData = false, timeout }) {
    const due = (yield* monotonicMillis) + lastShare * Duration.toMillis(timeout)
    const firstTimeout = Duration.millis(Math.round(firstShare * Duration.toMillis(timeout)))
    const nodes = makeNodes(reader, memory, firstTimeout)
    const asking = yield* Effect.forkChild(nodes.askAll(due))
    const probing = yield* Effect.forkChild(
      Effect.gen(function* () {
        // A member that hangs would leave no time to ask its peer port afterwards.
        yield* Effect.timeoutOption(Fiber.await(asking), Duration.times(timeout, peerShare))
        if (nodes.view().running.length === 0) yield* Fiber.await(asking)
        const early = nodes.view()
        const left = yield* until(due)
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
    const first = nodes.view()
    const left = yield* until(due)
    if (first.members.length === 0) return yield* nodes.failures.get(reader.local) ?? notJoined(reader, first)
    const watching = yield* Effect.forkChild(reader.watchLinks?.(first, left) ?? Effect.undefined)
    const [handshakes, peers, announcedSilence, leaderReport] = yield* Effect.all(
      [
        readChains(
          first.running.map(({ origin }) => origin),
          reader.tls,
          left
        ),
        Fiber.join(probing),
        askAnnounced(reader, first, left),
        askAboutUnreachable(reader, first, left),
        nodes.settle(due)
      ],
      { concurrency: "unbounded" }
    )
    const survey = { ...nodes.survey(), ...peers, handshakes, announcedSilence, leaderReport }
    const view = clusterView(survey)
    memory = memoryOf(view, first)
    const data = readsData
      ? yield* reader.askData(
          atOwnAddresses(view, announcedSilence ? undefined : announcedToTry(first)),
          Duration.min(yield* until(due), Duration.times(timeout, dataShare)),
          isFileDamaged
        )
      : undefined
    const watchedLinks = yield* Fiber.join(watching)
    const atMillis = yield* Clock.currentTimeMillis
    return { ...survey, data, watchedLinks, ownChain: ownChain(reader.tls), atMillis }
  })
}

const notJoined = <State extends NodeState>(reader: RaftReader<State>, { strays }: ClusterView<State>) => {
  const why = strays[0] && reader.whyNotJoined?.(strays[0].last)
  return new Unavailable({
    detail: `the node has not joined a cluster: ${why ?? "check that the nodes it is to join run, and that it reaches their peer addresses"}`
  })
}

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
      Effect.map(askPeerPort(member, timeout), (port) => (port === undefined ? [] : [[member.id, port] as const])),
    { concurrency: "unbounded" }
  ).pipe(Effect.map((found) => new Map(found.flat())))

/**
 * The leader's report is kept only for the members that are unreachable now: another may die before the inspection
 * ends.
 */
const askAboutUnreachable = <State extends NodeState>(
  { askLeader }: RaftReader<State>,
  view: ClusterView<State>,
  timeout: Duration.Duration
) => {
  const leader = view.leader?.answers
  const ids = reachedOnlyByPeers(view)
  return askLeader && leader && ids.length > 0 ? askLeader(leader, ids, timeout) : Effect.undefined
}
