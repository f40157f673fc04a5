/** Builds the blocks of an agent in the order of the floors, each on those below it. */
import { join } from "node:path"

import { answerFollowers, campaign, ConsensusGroups, Election, makeClusterLeader } from "@coterie/election"
import {
  type Decision,
  EngineProbe,
  LeaderLocality,
  type LocalityOptionsInput,
  type RttProbe,
  TcpConnectProbe
} from "@coterie/locality"
import { Heartbeats, makeClusterKeyring, Membership, PeerCalls, Reachability } from "@coterie/membership"
import {
  type ControlStore,
  Decisions,
  ElectionGate,
  layerKickOnMembershipChange,
  type LoadMetrics,
  type MigrationDispatcher,
  Rebalancer
} from "@coterie/rebalancer"
import { Context, Duration, Effect, Layer, type Scope } from "effect"

import type { AgentBlocks } from "../AgentBlocks.ts"
import type { AgentConfig } from "../AgentConfig.ts"
import { AgentFailed } from "../AgentFailed.ts"
import { hasVote, noVoteNotice } from "../config/voters.ts"
import { agentDecisions, heedOperators } from "../features/drain/overrides.ts"
import { makeDrainPaces, watchDrains } from "../features/drain/watchDrains.ts"
import { engineGroups } from "../features/groups/engineGroups.ts"
import { openHistoryFile } from "../features/groups/history/historyFile.ts"
import { makeLeaderHistory } from "../features/groups/history/LeaderHistory.ts"
import { makeStoreWatch, type StoreWatchOptions } from "../features/groups/observe/GroupObserver.ts"
import { findOutsiders } from "../features/groups/observe/rejectedPeers.ts"
import { timeLeaderless } from "../features/groups/problems.ts"
import { drainedPlaces } from "../features/locality/drainedPlaces.ts"
import { groupsDecidedHere, handOverCause } from "../features/locality/groupsDecidedHere.ts"
import { spreadLeaders } from "../features/locality/spreadLeaders.ts"
import { swimRtt } from "../features/locality/swimRtt.ts"
import { udpEcho } from "../features/locality/udpEcho.ts"
import { agentShards } from "../features/shards/layer.ts"
import { makeSlotBalance } from "../features/slots/makeSlotBalance.ts"
import type { BalanceSurroundings } from "../features/slots/SlotBalance.ts"
import { valkeyEngine } from "../features/slots/valkeyOptions.ts"
import { Health, type WatchedLoop } from "../Health.ts"
import { completeJoin } from "./cluster/completeJoin.ts"
import { memberLabels } from "./cluster/memberLabels.ts"
import { watchLeaders, watchMembers } from "./cluster/recordMemberEvents.ts"
import { buildGround, type GivenTransports, type Ground } from "./cluster/startCluster.ts"
import { withholdLeadership } from "./drain.ts"
import { agentElection } from "./election/strategies.ts"
import { makeEventLog } from "./events/EventLog.ts"
import { openStateFolder } from "./stateFolder.ts"
import { watchTroubles } from "./status/watchProblems.ts"

/** Parts that replace what the configuration would choose; an embedding program gives its own engine, network or probe. */
export interface AgentParts extends GivenTransports {
  readonly config: AgentConfig
  /** The groups of the engines, instead of `backend` and `backends`. */
  readonly consensusGroups?: Layer.Layer<ConsensusGroups, AgentFailed, Ground>
  /** Options of locality that the configuration has no key for; they win over its keys. */
  readonly localityOptions?: LocalityOptionsInput
  /** Round trips, instead of `locality.probe`. */
  readonly rttProbe?: Layer.Layer<RttProbe, AgentFailed, Ground | ConsensusGroups>
  /** What the rebalancer reads and changes; it runs on the elected node when `rebalancer.enabled` is set. */
  readonly rebalancing?: Layer.Layer<ControlStore | LoadMetrics | MigrationDispatcher, AgentFailed, Ground>
}

/** How long saying goodbye to the peers may take at the end; SWIM answers for a second more, so that the news can spread. */
const leaveTimeout = Duration.seconds(2)

/** Starts the blocks that the configuration enables; they stop with the scope. */
export const assembleBlocks = Effect.fn("assembleBlocks")(function* (parts: AgentParts) {
  const { config } = parts
  const health = yield* Health
  const { keyring: ownKeyring, services: ground, swim } = yield* buildGround(config, parts)
  const membership = Context.get(ground, Membership)
  const reachability = yield* serviceOf(Reachability, Reachability.layer(), ground)
  const { calls } = reachability
  const events = yield* makeEventLog
  yield* watchMembers(events, { membership, swim })
  // SWIM has them from the start.
  if (swim === undefined)
    yield* membership
      .setMetadata(memberLabels(config))
      .pipe(Effect.mapError((error) => new AgentFailed({ key: "node.tags", detail: error.message })))
  // Before the election starts, so that it hands leadership over while the peers still count this node.
  yield* Effect.addFinalizer(() => Effect.ignore(Effect.timeout(membership.leave, leaveTimeout)))
  const { clusterLeader, decisions, election } = yield* buildLeadership(config, ground, calls)
  const keyring =
    ownKeyring === undefined ? undefined : yield* makeClusterKeyring(ownKeyring, membership, calls)
  const consensusGroups = yield* buildGroups(parts, ground)
  const outsiders = findOutsiders({ config, events, membership, swim })
  const { locality, store } = yield* watchStore(parts, ground, {
    calls,
    consensusGroups,
    decisions,
    outsiders
  })
  const history = yield* makeLeaderHistory(calls, membership, yield* historyFile(config))
  yield* spreadLeaders({ calls, config, decisions, election, locality, store })
  const rebalancer = yield* buildRebalancer(parts, ground, { consensusGroups, decisions, election })
  const balance = yield* buildBalance({ calls, config, decisions, election, events, membership })
  const shards = yield* agentShards({ config, decisions, election, membership, reachability })
  yield* Effect.forEach(watchedLoops(config, { election, locality, rebalancer }), (loop) =>
    health.watchLoop(loop)
  )
  yield* heedOperators({ config, decisions, events, locality, membership })
  yield* completeJoin(config, { health, heartbeats: Context.get(ground, Heartbeats), swim })
  yield* watchLeaders(events, { election, history, locality, membership, store })
  const blocks = {
    config,
    membership,
    swim,
    reachability,
    keyring,
    events,
    election,
    clusterLeader,
    ...(yield* timeLeaderless(election)),
    decisions,
    consensusGroups,
    store,
    history,
    locality,
    rebalancer,
    balance,
    drains: makeDrainPaces(),
    shards
  } satisfies AgentBlocks["Service"]
  yield* watchTroubles(blocks)
  yield* watchDrains(blocks)
  return blocks
})

/** SWIM has something to do much more often, at the least to look whether the process stood still. */
const swimTurnInterval = Duration.seconds(1)

/**
 * The loops that must go on for the process to be alive. A slow engine may hold up a step of locality, never longer than the step's own
 * deadlines; each decision counts as a step, as there may be many groups in one pass. The rebalancer runs on the elected node only, so its
 * silence means nothing elsewhere.
 */
const watchedLoops = (
  config: AgentConfig,
  { election, locality, rebalancer }: Pick<AgentBlocks["Service"], "election" | "locality" | "rebalancer">
): ReadonlyArray<WatchedLoop> => [
  {
    name: "heartbeat",
    interval: config.membership.interval,
    counters: ["heartbeat_loop_iterations_total"]
  },
  ...(config.membership.mode === "swim"
    ? [{ name: "swim", interval: swimTurnInterval, counters: ["swim_loop_iterations_total"] }]
    : []),
  ...(locality === undefined
    ? []
    : [
        {
          name: "locality",
          interval: locality.options.interval,
          // List, status and the two objections before a hand-over may each take the whole time.
          stepTimeout: Duration.sum(
            Duration.times(locality.options.evaluationTimeout, 4),
            locality.options.transferTimeout
          ),
          counters: ["locality_loop_iterations_total", "locality_decisions_total"]
        }
      ]),
  ...(rebalancer === undefined || election !== undefined
    ? []
    : [
        {
          name: "rebalancer",
          interval: rebalancer.options.interval,
          stepTimeout: Duration.times(rebalancer.options.readTimeout, 3),
          counters: ["rebalancer_loop_iterations_total"]
        }
      ])
]

/** The agents' own leadership, and what depends on it; all of it is undefined without an election. */
const buildLeadership = Effect.fnUntraced(function* (
  config: AgentConfig,
  ground: Context.Context<Ground>,
  calls: PeerCalls["Service"]
) {
  const election = yield* buildElection(config, ground)
  if (election === undefined) return { election, clusterLeader: undefined, decisions: undefined }
  const membership = Context.get(ground, Membership)
  yield* Effect.forkScoped(withholdLeadership(election, { config, membership }))
  const clusterLeader = yield* makeClusterLeader(election, calls, hasVote(config))
  yield* answerFollowers(election, calls, hasVote(config))
  return { election, clusterLeader, decisions: yield* agentDecisions(config, ground, election) }
})

const buildElection = Effect.fnUntraced(function* (config: AgentConfig, ground: Context.Context<Ground>) {
  const notice = noVoteNotice(config)
  if (notice !== undefined) yield* Effect.logWarning(notice, { event: "election.no_vote" })
  const layer = agentElection(config)
  return layer === undefined ? undefined : yield* serviceOf(Election, layer, ground)
})

/** Undefined where this agent keeps nothing on disk. */
const historyFile = (config: AgentConfig) =>
  config.node.stateFolder !== undefined ||
  config.election.strategy === "leased" ||
  config.membership.mode === "swim"
    ? Effect.flatMap(openStateFolder(config), (folder) => openHistoryFile(join(folder, "leaders.json")))
    : Effect.undefined

const buildGroups = ({ config, consensusGroups }: AgentParts, ground: Context.Context<Ground>) => {
  const layer = consensusGroups ?? engineGroups(config)
  return layer === undefined ? Effect.undefined : serviceOf(ConsensusGroups, layer, ground)
}

/** The store as all agents see it, and where its leaders sit, which only one agent beside each engine node decides. */
const watchStore = Effect.fnUntraced(function* (
  parts: AgentParts,
  ground: Context.Context<Ground>,
  {
    calls,
    consensusGroups,
    decisions,
    outsiders
  }: Pick<AgentBlocks["Service"], "consensusGroups" | "decisions"> &
    Pick<StoreWatchOptions, "calls" | "outsiders">
) {
  const membership = Context.get(ground, Membership)
  let locality: LeaderLocality["Service"] | undefined
  const store = yield* makeStoreWatch({
    membership,
    calls,
    allCalls: Context.get(ground, PeerCalls),
    outsiders,
    heartbeat: parts.config.membership.interval,
    groups: consensusGroups,
    placesLeaders: parts.config.locality.enabled && consensusGroups !== undefined,
    decisions: Effect.suspend(() => locality?.latest ?? Effect.succeed(new Map<string, Decision>())),
    scores: (status) => locality?.scores?.(status) ?? Effect.undefined
  })
  const cause = handOverCause(yield* Health, decisions)
  const decidedHere =
    consensusGroups && groupsDecidedHere(consensusGroups, { store, cause, self: membership.self })
  const rows = drainedPlaces({ decisions, membership, store })
  locality = yield* buildLocality(parts, ground, { groups: decidedHere, rows })
  return { store, locality }
})

const buildLocality = Effect.fnUntraced(function* (
  { config, localityOptions, rttProbe }: AgentParts,
  ground: Context.Context<Ground>,
  {
    groups,
    rows
  }: {
    readonly groups: ConsensusGroups["Service"] | undefined
    readonly rows: ReturnType<typeof drainedPlaces>
  }
) {
  const {
    enabled,
    maxDetour: _detour,
    probe,
    probeKey: _key,
    probeKey_file: _file,
    ...keys
  } = config.locality
  if (groups === undefined || !enabled) return undefined
  const probes = {
    engine: EngineProbe.layer,
    tcp: TcpConnectProbe.layer(),
    udp: udpEcho(config),
    swim: swimRtt
  }
  const probing = rttProbe ?? probes[probe]
  const layer = LeaderLocality.layer({ ...keys, ...localityOptions }).pipe(Layer.provide([probing, rows]))
  return yield* serviceOf(LeaderLocality, layer, Context.add(ground, ConsensusGroups, groups))
})

const buildRebalancer = Effect.fnUntraced(function* (
  { config, rebalancing }: AgentParts,
  ground: Context.Context<Ground>,
  {
    consensusGroups,
    decisions,
    election
  }: Pick<AgentBlocks["Service"], "consensusGroups" | "decisions" | "election">
) {
  if (!config.rebalancer.enabled) return undefined
  if (rebalancing === undefined)
    return yield* new AgentFailed({
      key: "rebalancer.enabled",
      detail:
        "needs a control store, load metrics and a dispatcher, which only code can give; set it to false. A backend of kind valkey is balanced without it"
    })
  const gate =
    consensusGroups === undefined
      ? ElectionGate.layerAlwaysReady
      : ElectionGate.layerConsensusGroups.pipe(Layer.provide(Layer.succeed(ConsensusGroups, consensusGroups)))
  const layer = layerKickOnMembershipChange.pipe(
    Layer.provideMerge(Rebalancer.layer({ interval: config.rebalancer.interval })),
    Layer.provide([
      gate,
      rebalancing,
      decisions === undefined ? Layer.empty : Layer.succeed(Decisions, decisions)
    ])
  )
  const rebalancer = yield* serviceOf(Rebalancer, layer, ground)
  const sweeping =
    election === undefined
      ? rebalancer.run()
      : Effect.provideService(campaign(rebalancer.run()), Election, election)
  yield* Effect.forkScoped(sweeping)
  return rebalancer
})

const buildBalance = (surroundings: BalanceSurroundings) => {
  const engine = valkeyEngine(surroundings.config)
  return engine === undefined ? Effect.undefined : makeSlotBalance(engine, surroundings)
}

/** Builds a layer on what there is, for the rest of the scope, and picks one service out of it. */
const serviceOf = <Id, Service, E, R>(
  tag: Context.Key<Id, Service>,
  layer: Layer.Layer<Id, E, R>,
  services: Context.Context<R>
): Effect.Effect<Service, E, Scope.Scope> =>
  Effect.map(Layer.build(Layer.provide(layer, Layer.succeedContext(services))), Context.get(tag))
