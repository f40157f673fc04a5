/** What `status` says about the shards of users' processes. */
import { fewOf, rule } from "@coterie/election/rules"
import type { ShardSpace } from "@coterie/rebalancer"

type Spaces = ReadonlyArray<Pick<ShardSpace, "failing" | "name" | "processes" | "shards">>

const failingShards = rule({
  code: "shards.failing",
  level: "problem",
  detect: (spaces: Spaces) =>
    spaces.flatMap(({ failing, name, shards }) =>
      failing === undefined ? [] : [{ members: [], subject: name, failing, shards }]
    ),
  summary: ({ failing: { count, shards: named }, shards, subject }) => {
    const [first] = named.toSorted((one, other) => one.shard - other.shard)
    const example = first === undefined ? "" : `; shard ${first.shard} on ${first.owner}: ${first.lastError}`
    return `${count} of the ${shards} shards of ${subject} ${count === 1 ? "keeps" : "keep"} failing${example}`
  },
  remedy: ({ subject }) => `coterie shards ${subject} lists their errors`,
  page: {
    meaning: "Calls to these shards fail.",
    seen: "Their owners report that `run` keeps failing, or hangs before it answers calls.",
    remedy: "Fix the error that the finding quotes. `coterie shards NAME` has the error of each shard."
  }
})

const failingProcesses = rule({
  code: "shards.processFailing",
  level: "problem",
  detect: (spaces: Spaces) =>
    spaces.flatMap(({ name, processes }) => {
      // A process that holds on to its failing shards shows in `shards.failing`.
      const nodes = processes
        .filter(({ isFailing, shards }) => isFailing === true && shards === 0)
        .map(({ node }) => node)
      return nodes.length === 0 ? [] : [{ members: [], subject: name, nodes }]
    }),
  summary: ({ nodes, subject }) => `shards of ${subject} fail on ${fewOf(nodes)}, so they run elsewhere`,
  remedy: "read the log of that process; if its release is new, roll it back",
  page: {
    meaning:
      "A process cannot run shards that work elsewhere, as with a broken release. It gets only a shard on trial.",
    seen: "Shards failed there soon after a move, or could not be loaded there.",
    remedy: "Read the log of that process. If its release is new, roll it back."
  }
})

export const shardsRules = [failingShards, failingProcesses]
