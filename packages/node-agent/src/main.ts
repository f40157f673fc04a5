/** The `coterie` program. */
import { commandLine, type CommandsByTask } from "./commandLine/commandLine.ts"
import { runMain } from "./commandLine/runMain.ts"
import { devCommand } from "./dev/command.ts"
import { bundledFeatures } from "./features/bundled.ts"

const description = "Checks and maintains a cluster, and keeps its leaders, slots and shards well placed"

const byTask: CommandsByTask = {
  "Without an agent": ["check", "explain", "ok-to-stop", "restart", "leader", "lead", "jobs", "dev"],
  "Set up agents": ["init", "join", "agent", "config", "reload", "keyring", "token", "cert"],
  "Inspect the cluster": ["status", "engine", "members", "events", "history", "why", "sql"],
  "Run replicated groups": ["group", "replicas", "accept-disk"],
  "Place leaders": ["groups", "decisions", "rtt", "locality"],
  "Balance slots and shards": ["rebalance", "shards", "shard", "entities", "entity"],
  "Hold things in place": ["pin", "unpin", "pause", "resume"],
  "Take nodes out": ["drain", "undrain", "replace", "decommission", "recommission", "recover-quorum"],
  "About this program": ["help", "version", "completion"]
}

/** Its command line: the bundled features, and the demo. */
export const coterie = commandLine(
  [{ name: "dev", commands: [devCommand] }, ...bundledFeatures],
  { description },
  byTask
)

/** Runs the command line and ends the process. */
export const main = (): void => runMain(coterie, { savesMemory: true })
