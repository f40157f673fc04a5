/** The arguments and flags of `coterie restart`. */
import { Argument, type Command, Flag } from "effect/cli"

import { onOff } from "../../cli/onOff.ts"
import { acceptUnchecked } from "../../cli/runCommand.ts"
import { durationBetween } from "../../config/configValues.ts"
import { engineFlags } from "../../direct/contact/flags.ts"
import { waiveFlag } from "../check/ignoreFlag.ts"

export const restartFlags = {
  /** The nodes, then the command. */
  words: Argument.String("word").pipe(
    Argument.withMetavar("NODE... -- COMMAND"),
    Argument.withDescription(
      "The nodes to restart (default: all), and the command that restarts one node. The command runs on this machine, without a shell; {node}, {host}, {zone}, {port} and {agent} are filled in. On a platform, leave it out to restart the outdated replicas, or all replicas of the nodes that you name"
    ),
    Argument.atLeast(0)
  ),
  by: Flag.Literals("by", ["node", "host", "zone"]).pipe(
    Flag.withDescription(
      "What one run of your command stops; by default a node, but a whole host or zone if the command names only {host} or {zone}"
    ),
    Flag.optional
  ),
  allowsDowntime: onOff(
    "allow-downtime",
    "Accept that data with a single replica is unavailable while its node restarts"
  ),
  acceptsLoss: onOff("accept-loss", "Accept the loss of data whose only replica is in memory"),
  acceptsUnchecked: acceptUnchecked,
  acceptsUnsafeSettings: onOff(
    "accept-unsafe-settings",
    "Go on although a node comes back with a setting that endangers data, such as appendonly no"
  ),
  requiredSettings: Flag.String("require-setting").pipe(
    Flag.withMetavar("SETTING"),
    Flag.withDescription(
      "Restart no other node until a node has this value again, as NODE/SETTING=VALUE; a restart with --engine prints it when it stops"
    ),
    Flag.atLeast(0)
  ),
  ignored: waiveFlag,
  dryRun: onOff("dry-run", "Only print the order and the commands; exit code 5 if a node may not stop now"),
  cancel: onOff("cancel", "Forget an unfinished restart, so that the next restart starts from the beginning"),
  wait: Flag.String("wait").pipe(
    Flag.withMetavar("DURATION"),
    Flag.withDescription("Maximum time for each step, such as the command or catching up (default 10m)"),
    Flag.withDefault("10m"),
    Flag.withSchema(durationBetween("1s", "1d"))
  ),
  engine: engineFlags
}

export type RestartArguments = Command.Command.Config.Infer<typeof restartFlags>
