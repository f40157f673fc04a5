/** Commands that change who leads and which node has work. */
import { Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"

import { CliFailure, exitCode } from "../../cli/exit.ts"
import { asking } from "../../cli/runCommand.ts"
import { durationBetween } from "../../config/configValues.ts"

/** `coterie leader` */
export const leader = Command.make(
  "leader",
  {
    group: Argument.String("group").pipe(
      Argument.withDescription("A group of the engine; without it, the agents' own leader"),
      Argument.optional
    ),
    transfer: Flag.String("transfer").pipe(
      Flag.withMetavar("NODE"),
      Flag.withDescription("Hand leadership to this node; of a group, to the replica beside it"),
      Flag.optional
    ),
    stay: Flag.Boolean("stay").pipe(
      Flag.withDescription("With GROUP --transfer: keep it there until the next hand-over by hand"),
      Flag.withDefault(false),
      Flag.withoutNegation
    ),
    wait: Flag.Boolean("wait").pipe(
      Flag.withDescription(
        "With --transfer: return when the next leader is seen, for --timeout at most; exit code 7 when it is another, 6 when nobody is"
      ),
      Flag.withDefault(false),
      Flag.withoutNegation
    )
  },
  ({ group, stay, transfer, wait }) => {
    if (stay && (Option.isNone(transfer) || Option.isNone(group)))
      return new CliFailure({ code: exitCode.usage, detail: "--stay belongs to GROUP --transfer NODE" })
    if (Option.isSome(transfer))
      return asking(
        () => import("../../runtime/election/transferLeader.ts"),
        ({ moveLeadership }) => moveLeadership({ group, to: transfer.value, wait, stay })
      )
    return wait
      ? new CliFailure({ code: exitCode.usage, detail: "--wait belongs to --transfer NODE" })
      : asking(
          () => import("../groups/cli/groups.ts"),
          ({ showLeader }) => showLeader(group)
        )
  }
).pipe(Command.withDescription("Who leads the agents or a group; or hand leadership over"))

const steering = () => import("./cli/drain.ts")
const node = Argument.String("node").pipe(
  Argument.withDescription("Id of a member, as coterie members shows it, or address of a Valkey server")
)

/** `coterie drain` */
export const drain = Command.make(
  "drain",
  {
    node: Argument.optional(node),
    dryRun: Flag.Boolean("dry-run").pipe(
      Flag.withDescription("Only say what would leave the node"),
      Flag.withDefault(false),
      Flag.withoutNegation
    ),
    wait: Flag.Boolean("wait").pipe(
      Flag.withDescription(
        "Return when the node is empty; exit code 6, with the cause, when what is left cannot leave"
      ),
      Flag.withDefault(false),
      Flag.withoutNegation
    )
  },
  (wanted) => asking(steering, ({ drainNode }) => drainNode(wanted))
).pipe(
  Command.withDescription(
    "Have a node's leaders, slots and shards go elsewhere until coterie undrain; without NODE, show what is drained and paused"
  )
)

/** `coterie undrain` */
export const undrain = Command.make("undrain", { node }, (wanted) =>
  asking(steering, ({ undrainNode }) => undrainNode(wanted.node))
).pipe(Command.withDescription("Let a node have work again"))

const pauseDefault = "2h"

/** `coterie pause` */
export const pause = Command.make(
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
).pipe(Command.withDescription("Have the agents of the whole cluster move nothing by themselves for a while"))

/** `coterie resume` */
export const resume = Command.make("resume", {}, () =>
  asking(steering, ({ resumeMoves }) => resumeMoves)
).pipe(Command.withDescription("End the pause"))
