/** What `status` says about the shards of users' processes. */
import { fewOf, rule, shellLine } from "@coterie/election/rules"
import type { ShardSpace } from "@coterie/rebalancer"

type Kinds = ReadonlyArray<Pick<ShardSpace, "failing" | "name" | "processes" | "shards" | "unowned">>

const failingShards = rule({
  code: "shards.failing",
  level: "problem",
  detect: (kinds: Kinds) =>
    kinds.flatMap(({ failing, name, shards }) =>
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
    seen: "Their owners report that `run` keeps failing, or hangs before it answers calls. Or the coordinator holds them back, because their owners die.",
    remedy: "Fix the error that the finding quotes. `coterie shards NAME` has the error of each shard."
  }
})

const failingProcesses = rule({
  code: "shards.processFailing",
  level: "problem",
  detect: (kinds: Kinds) =>
    kinds.flatMap(({ name, processes }) => {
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

const allDraining = rule({
  code: "shards.allDraining",
  level: "problem",
  detect: (kinds: Kinds) =>
    kinds.flatMap(({ name, processes, shards, unowned }) => {
      const able = processes.filter(({ capacity, condition }) => capacity > 0 && condition !== "suspect")
      return unowned > 0 && able.length > 0 && able.every(({ condition }) => condition === "draining")
        ? [{ members: [], subject: name, nodes: able.map(({ node }) => node).toSorted(), shards, unowned }]
        : []
    }),
  summary: ({ nodes, shards, subject, unowned }) =>
    `${unowned} of the ${shards} shards of ${subject} ${unowned === 1 ? "has" : "have"} no owner, because every node that can run them is draining (${fewOf(nodes)})`,
  remedy: ({ nodes }) => `start another process, or run ${shellLine(["coterie", "undrain", nodes[0] ?? ""])}`,
  page: {
    meaning: "These shards run nowhere, so calls to them fail.",
    seen: "Every process that could run them is drained or is stopping.",
    remedy: "Undrain a node, or start another process. `coterie drain` lists the drains."
  }
})

export const shardsRules = [failingShards, failingProcesses, allDraining]
