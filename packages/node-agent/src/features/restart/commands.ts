/** The command that restarts nodes. */
import { Argument, Command, Flag } from "effect/cli"

import { asking } from "../../cli/runCommand.ts"
import { durationBetween } from "../../config/configValues.ts"

const onOff = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false), Flag.withoutNegation)

/** `coterie restart` */
export const restartCommand = Command.make(
  "restart",
  {
    words: Argument.String("word").pipe(
      Argument.withDescription(
        "NODE... -- COMMAND: the nodes (default: all), and the command that restarts one. It runs here, without a shell, with {node}, {host}, {port} and {agent} filled in"
      ),
      Argument.atLeast(0)
    ),
    dryRun: onOff("dry-run", "Only print the order and the commands; exit code 5 if a node may not stop now"),
    cancel: onOff("cancel", "Forget a restart that has stopped, so that the next one starts over"),
    wait: Flag.String("wait").pipe(
      Flag.withMetavar("DURATION"),
      Flag.withDescription("Maximum time for each step, such as the command or catching up (default 10m)"),
      Flag.withDefault("10m"),
      Flag.withSchema(durationBetween("1s", "1d"))
    )
  },
  (wanted) =>
    asking(
      () => import("./cli/restart.ts"),
      ({ restart }) => restart(wanted)
    )
).pipe(
  Command.withDescription(
    "Restart the engine's nodes one at a time, leaders last: coterie restart -- ssh {host} systemctl restart etcd"
  )
)
