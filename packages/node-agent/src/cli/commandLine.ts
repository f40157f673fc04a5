/**
 * The commands of `coterie` and their flags.
 *
 * What a command does is imported when it runs, so that help and mistakes are answered at once.
 */
import { Command } from "effect/cli"

import { devCommand } from "../dev/command.ts"
import { drain, leader, pause, resume, undrain } from "../features/drain/commands.ts"
import { decisions, groups, history, status, store } from "../features/groups/commands.ts"
import { locality, rebalance, rtt, why } from "../features/locality/commands.ts"
import { events, members } from "../features/members/commands.ts"
import { shard, shards } from "../features/shards/commands.ts"
import { agent, config } from "./commands.ts"
import { pin, unpin } from "./commands/pins.ts"
import { globalOptions } from "./options.ts"
import { keyring, token } from "./tokenCommand.ts"

/** The command line. */
export const coterie = Command.make("coterie").pipe(
  Command.withDescription("Keeps the leadership of a replicated store well placed, and shows why"),
  Command.withSubcommands([
    agent,
    devCommand,
    status,
    store,
    history,
    members,
    shards,
    shard,
    events,
    leader,
    drain,
    undrain,
    pin,
    unpin,
    pause,
    resume,
    groups,
    decisions,
    why,
    rtt,
    locality,
    rebalance,
    keyring,
    token,
    config
  ]),
  Command.withGlobalFlags(globalOptions)
)
