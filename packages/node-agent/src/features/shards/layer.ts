/** The agents coordinate the shards of users' processes that follow their election, and know where each shard is. */
import { Election } from "@coterie/election"
import { Membership, PeerCalls } from "@coterie/membership"
import { Decisions, ShardDirectory } from "@coterie/rebalancer"
import { Context, Effect, Layer } from "effect"

import type { AgentBlocks } from "../../AgentBlocks.ts"

type Blocks = Pick<
  AgentBlocks["Service"],
  "config" | "decisions" | "election" | "membership" | "reachability"
>

/** Takes part until the scope closes; undefined without an election that gives fencing tokens. */
export const agentShards = ({ config, decisions, election, membership, reachability }: Blocks) =>
  election?.termsFence === true
    ? ShardDirectory.layer({ interval: config.membership.interval }).pipe(
        Layer.provide(decisions === undefined ? Layer.empty : Layer.succeed(Decisions, decisions)),
        Layer.provide([
          Layer.succeed(Election, election),
          Layer.succeed(Membership, membership),
          // The same calls as a program has that embeds the agent: its own shards then share what this node says.
          Layer.succeed(PeerCalls, reachability.calls)
        ]),
        Layer.build,
        Effect.map(Context.get(ShardDirectory))
      )
    : Effect.undefined
