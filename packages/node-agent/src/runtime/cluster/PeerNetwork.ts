/** How this agent reaches its peers. */
import type { OwnKeyring, PeerCalls, Swim } from "@coterie/membership"
import { Context } from "effect"

/** Calls to other agents, and what only some modes of membership have. */
export class PeerNetwork extends Context.Service<
  PeerNetwork,
  {
    /** Like `PeerCalls`, but a call fails at once while the peer counts as unreachable. */
    readonly calls: PeerCalls["Service"]
    /** Defined with `membership.mode: swim`. */
    readonly swim: Swim["Service"] | undefined
    /** This node's keys; defined when all traffic between peers is sealed. */
    readonly keyring: OwnKeyring | undefined
  }
>()("@coterie/node-agent/runtime/cluster/PeerNetwork") {}
