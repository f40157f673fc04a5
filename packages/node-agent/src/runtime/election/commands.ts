/** Commands about the agents' leader. */
import { Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"

import { usageError } from "../../cli/exit.ts"
import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { readFlags, changeFlags } from "../../cli/options.ts"
import { asking } from "../../cli/runCommand.ts"

/** The flags of `coterie leader`. */
export const leaderFlags = {
  transfer: Flag.String("transfer").pipe(
    Flag.withMetavar("NODE"),
    Flag.withDescription("Transfer leadership to this node; for a group, to the replica beside it"),
    Flag.optional
  ),
  wait: onOff(
    "wait",
    "With --transfer: wait up to --timeout for the new leader; exit code 7 if another node leads, 6 if no node does"
  )
}

/** Shows who leads the agents or the group, or transfers the agents' leadership. */
export const runLeader = (
  { transfer, wait }: Command.Command.Config.Infer<typeof leaderFlags>,
  group: Option.Option<string>,
  { hasEngineFlag = false } = {}
) => {
  if (Option.isSome(transfer))
    return asking(
      () => import("./transferLeader.ts"),
      ({ moveLeader }) => moveLeader(transfer.value, wait, hasEngineFlag)
    )
  return wait
    ? Effect.fail(usageError("--wait requires --transfer NODE"))
    : asking(
        () => import("./showLeader.ts"),
        ({ showLeader }) => showLeader(group, hasEngineFlag)
      )
}

/** `coterie leader` */
export const leaderCommand = Command.make("leader", leaderFlags, (flags) => runLeader(flags, Option.none())).pipe(
  withHelp({
    description: "Show the agents' leader, or transfer leadership",
    uses: changeFlags,
    examples: {
      "coterie leader": "Show the leader",
      "coterie leader --transfer n2 --wait": "Make n2 the leader"
    }
  })
)

/** `coterie why`, to which features add subcommands. */
export const whyCommand = Command.make("why").pipe(
  withHelp({
    description: "Explain what the agents decided",
    uses: [],
    examples: {}
  })
)

/** `coterie why leader` */
export const whyLeaderCommand = Command.make("leader", {}, () =>
  asking(
    () => import("./showLeader.ts"),
    ({ whyLeader }) => whyLeader
  )
).pipe(
  withHelp({
    description: "Explain why the agents' leader leads, whose votes it has, and why the other nodes do not lead",
    uses: readFlags,
    examples: { "coterie why leader": "Explain the agents' election" }
  })
)
