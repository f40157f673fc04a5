/** Commands that drain nodes, pause moves, and pin work. */
import { Argument, Command, Flag } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { readFlags, changeFlags } from "../../cli/options.ts"
import { asking } from "../../cli/runCommand.ts"
import { durationBetween } from "../../config/configValues.ts"

const steering = () => import("./cli/drain.ts")
const node = Argument.String("node").pipe(
  Argument.withDescription("Id of a member, as coterie members shows it, or address of a Valkey server")
)

/** `coterie drain` */
export const drainCommand = Command.make(
  "drain",
  {
    node: Argument.optional(node),
    dryRun: onOff("dry-run", "Only show what would move off the node"),
    force: onOff("force", "Drain even the last node that can take the work"),
    wait: onOff("wait", "Return when the node is empty; exit code 6, with the cause, if the remaining work cannot move")
  },
  (wanted) => asking(steering, ({ drainNode }) => drainNode(wanted))
).pipe(
  withHelp({
    description: "Move a node's leaders, slots and shards to other nodes; without NODE, list the drains",
    uses: changeFlags,
    examples: {
      "coterie drain n2 --dry-run": "Show what would move",
      'coterie drain n2 --wait --reason "kernel upgrade"': "Empty n2 before maintenance"
    }
  })
)

/** `coterie undrain` */
export const undrainCommand = Command.make("undrain", { node }, (wanted) =>
  asking(steering, ({ undrainNode }) => undrainNode(wanted.node))
).pipe(
  withHelp({
    description: "End a node's drain, so that it gets work again",
    uses: changeFlags,
    examples: { "coterie undrain n2": "Let n2 take work after maintenance" }
  })
)

const pauseDefault = "2h"

/** `coterie pause` */
export const pauseCommand = Command.make(
  "pause",
  {
    for: Flag.String("for").pipe(
      Flag.withMetavar("DURATION"),
      Flag.withDescription(`Such as 30m or 1d, at most 30d (default ${pauseDefault})`),
      Flag.withDefault(pauseDefault),
      Flag.withSchema(durationBetween("1s", "30d"))
    )
  },
  (wanted) => asking(steering, ({ pauseMoves }) => pauseMoves(wanted.for))
).pipe(
  withHelp({
    description: "Pause automatic moves in the whole cluster",
    uses: changeFlags,
    examples: { 'coterie pause --for 30m --reason "load test"': "Stop automatic moves for half an hour" }
  })
)

/** `coterie resume` */
export const resumeCommand = Command.make("resume", {}, () => asking(steering, ({ resumeMoves }) => resumeMoves)).pipe(
  withHelp({
    description: "End the pause",
    uses: changeFlags,
    examples: { "coterie resume": "Allow automatic moves again" }
  })
)

/** The node to which something is pinned. */
export const memberArgument = Argument.String("node").pipe(
  Argument.withDescription("Id of a member, as coterie members shows it")
)

/** `coterie pin` */
export const pinCommand = Command.make("pin", {}, () => asking(steering, ({ showPins }) => showPins)).pipe(
  withHelp({
    description: "Keep a leader, a shard or a slot on a node; without a subcommand, show what is pinned",
    uses: readFlags,
    examples: { "coterie pin": "List the pins" }
  })
)

/** `coterie unpin`. Features add the subcommands of both `pin` and `unpin`. */
export const unpinCommand = Command.make("unpin").pipe(
  withHelp({
    description: "Unpin a leader, a shard or a slot, so that it may move again",
    uses: [],
    examples: {}
  })
)
