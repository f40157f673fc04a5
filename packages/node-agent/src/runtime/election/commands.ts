/** Commands about the agents' leader. */
import { Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"

import { CliFailure, exitCode } from "../../cli/exit.ts"
import { asking } from "../../cli/runCommand.ts"

/** The flags of `coterie leader`. */
export const leaderFlags = {
  transfer: Flag.String("transfer").pipe(
    Flag.withMetavar("NODE"),
    Flag.withDescription("Hand leadership to this node; of a group, to the replica beside it"),
    Flag.optional
  ),
  wait: Flag.Boolean("wait").pipe(
    Flag.withDescription(
      "With --transfer: return when the next leader is seen, for --timeout at most; exit code 7 when it is another, 6 when nobody is"
    ),
    Flag.withDefault(false),
    Flag.withoutNegation
  )
}

/** Shows who leads the agents or the group, or transfers the agents' leadership. */
export const runLeader = (
  { transfer, wait }: Command.Command.Config.Infer<typeof leaderFlags>,
  group: Option.Option<string>
) => {
  if (Option.isSome(transfer))
    return asking(
      () => import("./transferLeader.ts"),
      ({ moveLeader }) => moveLeader(transfer.value, wait)
    )
  return wait
    ? Effect.fail(new CliFailure({ code: exitCode.usage, detail: "--wait belongs to --transfer NODE" }))
    : asking(
        () => import("./showLeader.ts"),
        ({ showLeader }) => showLeader(group)
      )
}

/** `coterie leader` */
export const leaderCommand = Command.make("leader", leaderFlags, (flags) =>
  runLeader(flags, Option.none())
).pipe(Command.withDescription("Who leads the agents; or hand leadership over"))

/** `coterie why`, to which features add subcommands. */
export const whyCommand = Command.make("why").pipe(Command.withDescription("Explain what the agents decided"))

/** `coterie why leader` */
export const whyLeaderCommand = Command.make("leader", {}, () =>
  asking(
    () => import("./showLeader.ts"),
    ({ whyLeader }) => whyLeader
  )
).pipe(Command.withDescription("Why the agents' leader leads, whose votes it has, and why nobody else leads"))
