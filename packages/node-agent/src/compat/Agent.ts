import { LeaderLocality } from "@coterie/locality"
import { Membership, Reachability } from "@coterie/membership"
import { Rebalancer, ShardDirectory } from "@coterie/rebalancer"
import { Context, Effect, Layer, Option } from "effect"

import { AgentBlocks } from "../AgentBlocks.ts"
import type { AgentConfig } from "../AgentConfig.ts"
import type { AgentFailed } from "../AgentFailed.ts"
import { ApiServer } from "../api/ApiServer.ts"
import { Routes } from "../api/Routes.ts"
import { builtInFeatures } from "../features/builtIn.ts"
import { Overrides } from "../features/drain/Overrides.ts"
import { Workloads } from "../features/drain/Workloads.ts"
import type { GroupsParts } from "../features/groups/feature.ts"
import { Groups } from "../features/groups/Groups.ts"
import { Keyring } from "../features/keyring/Keyring.ts"
import type { LocalityParts } from "../features/locality/config.ts"
import type { RebalancerParts } from "../features/rebalancer/feature.ts"
import { Slots } from "../features/slots/Slots.ts"
import { Health } from "../Health.ts"
import { makeAgent } from "../makeAgent.ts"
import { PeerNetwork } from "../runtime/cluster/PeerNetwork.ts"
import type { GivenTransports } from "../runtime/cluster/startCluster.ts"
import { CurrentConfig } from "../runtime/CurrentConfig.ts"
import { AgentElection } from "../runtime/election/AgentElection.ts"
import { EventLog } from "../runtime/events/EventLog.ts"
import { slotBalanceOf } from "./SlotBalance.ts"

/**
 * Parts that replace what the configuration would choose: a program that embeds the agent may give its own engine,
 * network or probe.
 */
export interface AgentParts extends GivenTransports, GroupsParts, LocalityParts, RebalancerParts {
  readonly config: AgentConfig
}

type Provided = AgentBlocks | ApiServer | Health

/** Runs the agent of one node. Closing its scope leaves the cluster without draining first. */
export const Agent = {
  /** Builds an agent from its configuration. Fails with `AgentFailed`, which names the key to change. */
  layer: (config: AgentConfig): Layer.Layer<Provided, AgentFailed> => Agent.layerWith({ config }),

  /** An agent with some parts given in code, such as an engine of the embedding program. */
  layerWith: (parts: AgentParts): Layer.Layer<Provided, AgentFailed> =>
    Layer.effectContext(
      // No other service is passed on: it would hide one that the program provides itself, such as its own `Membership`.
      Effect.map(Layer.build(layerWithBlocks(parts)), Context.pick(AgentBlocks, ApiServer, Health))
    )
} as const

/** Every service of the agent, and `AgentBlocks`. */
export const layerWithBlocks = ({ config, ...parts }: AgentParts) =>
  Layer.provideMerge(Layer.effect(AgentBlocks, blocksOf(config)), makeAgent(builtInFeatures).layer(config, parts))

const ifRunning = <Id, Service>(key: Context.Key<Id, Service>) =>
  Effect.map(Effect.serviceOption(key), Option.getOrUndefined)

const blocksOf = Effect.fnUntraced(function* (config: AgentConfig) {
  const { clusterLeader, election, leaderlessMillis } = yield* AgentElection
  const { engine, history, observer } = yield* Groups
  const slots = yield* ifRunning(Slots)
  return {
    config: { ...config, membership: (yield* CurrentConfig).membership },
    membership: yield* Membership,
    swim: (yield* PeerNetwork).swim,
    reachability: yield* Reachability,
    keyring: yield* ifRunning(Keyring),
    election,
    clusterLeader,
    leaderlessMillis,
    decisions: (yield* Overrides).decisions,
    consensusGroups: engine,
    store: observer,
    history,
    locality: yield* ifRunning(LeaderLocality),
    rebalancer: yield* ifRunning(Rebalancer),
    balance: slots && slotBalanceOf(slots),
    drains: { note: (yield* Workloads).eta },
    shards: yield* ifRunning(ShardDirectory),
    routes: yield* Routes,
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the built-in features record no other kinds
    events: (yield* EventLog) as AgentBlocks["Service"]["events"]
  } satisfies AgentBlocks["Service"]
})
