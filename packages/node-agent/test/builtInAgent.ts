/** An agent with the built-in features, and the services that tests read most, in one record. */
import { LeaderLocality } from "@coterie/locality"
import { Membership, Reachability } from "@coterie/membership"
import { Context, Effect, Layer, Option } from "effect"

import { CurrentConfig } from "../src/config/CurrentConfig.ts"
import { builtInFeatures } from "../src/features/builtIn.ts"
import { Overrides } from "../src/features/drain/Overrides.ts"
import { Groups } from "../src/features/groups/Groups.ts"
import { Keyring } from "../src/features/keyring/Keyring.ts"
import { makeAgent } from "../src/makeAgent.ts"
import { PeerNetwork } from "../src/peers/PeerNetwork.ts"
import { AgentElection } from "../src/runtime/election/AgentElection.ts"
import { EventLog } from "../src/runtime/events/EventLog.ts"
import type { AgentConfig } from "./AgentConfig.ts"

const agent = makeAgent(builtInFeatures)

export type AgentParts = NonNullable<Parameters<typeof agent.layer>[1]> & { readonly config: AgentConfig }

const readServices = Effect.gen(function* () {
  const { engine, handovers } = yield* Groups
  return {
    config: yield* CurrentConfig,
    membership: yield* Membership,
    swim: (yield* PeerNetwork).swim,
    reachability: yield* Reachability,
    keyring: Option.getOrUndefined(yield* Effect.serviceOption(Keyring)),
    election: (yield* AgentElection).election,
    decisions: (yield* Overrides).decisions,
    consensusGroups: engine,
    handovers,
    locality: Option.getOrUndefined(yield* Effect.serviceOption(LeaderLocality)),
    events: yield* EventLog
  }
})

/** A service that is switched off is undefined. */
export class AgentServices extends Context.Service<AgentServices, Effect.Success<typeof readServices>>()(
  "test/AgentServices"
) {}

export const builtInAgent = ({ config, ...parts }: AgentParts) =>
  Layer.provideMerge(Layer.effect(AgentServices, readServices), agent.layer(config, parts))
