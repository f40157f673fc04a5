/** The command that restarts nodes. */
import { Command } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { changeFlags } from "../../cli/options.ts"
import { asking } from "../../cli/runCommand.ts"
import type { Feature } from "../../Feature.ts"
import { restartFlags } from "./flags.ts"

const examples = {
  "coterie restart --engine 10.0.0.1:2379 -- ssh {host} sudo systemctl restart etcd":
    "Restart every member, without agents",
  "coterie restart --dry-run -- ssh {host} sudo systemctl restart etcd":
    "Ask the agents, and only print the order and the commands",
  "coterie restart n2 n3 -- docker restart {node}": "Restart two nodes",
  "coterie restart": "On a platform, apply a changed profile, CA file or file of users",
  "coterie restart n2": "On a platform, restart all replicas on n2"
}

/** `coterie restart` */
export const restartCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("restart", restartFlags, (wanted) =>
    asking(
      () => import("./cli/restart.ts"),
      ({ restart }) => restart(features, wanted)
    )
  ).pipe(
    withHelp({
      description: "Restart the engine's nodes one at a time, with your command",
      usage: "[NODE...] [flags] [-- COMMAND...]",
      uses: changeFlags,
      examples
    })
  )
