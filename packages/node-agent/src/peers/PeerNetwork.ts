/** How this agent reaches its peers. */
import type { Heartbeats, Membership, OwnKeyring, PeerCalls, Swim } from "@coterie/membership"
import { Context } from "effect"

import type { KeptAgents } from "./agents/keepList.ts"
import type { AgentsExchange } from "./agents/spreadList.ts"

/** The services that a layer given in code may depend on. */
export type ClusterServices = Membership | Heartbeats | PeerCalls

/** Calls to other agents, and what only some modes of membership have. */
export class PeerNetwork extends Context.Service<
  PeerNetwork,
  {
    /** Like `PeerCalls`, but a call fails at once while the peer counts as unreachable. */
    readonly calls: PeerCalls["Service"]
    /** Defined with `membership.mode: swim`. */
    readonly swim: Swim["Service"] | undefined
    /** The peers and voters in use, which `replace` and `decommission` change. */
    readonly agents: KeptAgents
    /** Defined where the list of agents can change. */
    readonly agentsExchange: AgentsExchange | undefined
    /** This node's keys; defined when all traffic between peers is encrypted. */
    readonly keyring: OwnKeyring | undefined
  }
>()("@coterie/node-agent/runtime/cluster/PeerNetwork") {}
