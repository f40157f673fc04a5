/** What one run of the platform has cost, and how that is shown and judged. */
import { markdownTable } from "@coterie/tools-trials/harness/table"

import { overReplicaShare } from "../harness/overReplicaShare.ts"

/** What a node has used during a phase. Memory and replicas are those at its end. */
export interface NodeCost {
  readonly node: string
  readonly replicas: number
  readonly agentCpuMillis: number
  readonly agentBytes: number
  /** The agent's requests to the engine, by path. */
  readonly requests: Readonly<Record<string, number>>
  readonly engineCpuMillis: number
  readonly engineBytes: number
}

/** One phase of a run. */
export interface Phase {
  readonly name: "start" | "warm-up" | "rest" | "status" | "join"
  readonly seconds: number
  readonly nodes: ReadonlyArray<NodeCost>
  /** The term of the agents' election at its end. */
  readonly term: number
  /** The median duration of the command that it repeats, and how many of those commands gave up. */
  readonly command?: { readonly name: string; readonly seconds: number; readonly givenUp: number }
  /** What was still missing when the benchmark gave up. */
  readonly unfinished?: string | undefined
}

/** One size of one engine. */
export interface PlatformRun {
  readonly title: string
  readonly phases: ReadonlyArray<Phase>
}

/** An agent has a fixed cost, which is that of several idle replicas. */
const comparedReplicasMin = 10

const percent = (cpuMillis: number, seconds: number): number => cpuMillis / seconds / 10

/** The targets that a run misses, one sentence each. */
export const missedTargets = ({ phases, title }: PlatformRun): ReadonlyArray<string> =>
  phases
    .flatMap((phase, index) => missedIn(phase, phases[index - 1]?.term ?? phase.term, phases[0]?.seconds ?? 0))
    .map((sentence) => `${title}: ${sentence}`)

const missedIn = ({ name, nodes, seconds, term, unfinished }: Phase, termBefore: number, startSeconds: number) => {
  const hosts = nodes.filter(({ replicas }) => replicas > 0)
  return [
    unfinished !== undefined && `the ${name} did not end within ${seconds.toFixed(0)} s: ${unfinished}`,
    // The voter with the smallest id may take over in the warm-up. A join changes the list of agents, which needs a new term.
    (name === "rest" || name === "status") &&
      term !== termBefore &&
      `the agents elected a leader during the ${name} (term ${termBefore} to ${term})`,
    ...hosts
      .filter(({ replicas }) => name === "rest" && replicas >= comparedReplicasMin)
      .flatMap(({ agentCpuMillis, engineCpuMillis, node }) =>
        overReplicaShare(`at rest, the agent of ${node}`, agentCpuMillis, engineCpuMillis)
      ),
    // With too few replicas for all nodes, a join is mostly the new agent's own start.
    name === "join" &&
      unfinished === undefined &&
      hosts.length === nodes.length &&
      seconds > startSeconds &&
      `the join took ${seconds.toFixed(0)} s; the target is the ${startSeconds.toFixed(0)} s in which all groups were created`
  ].filter((sentence) => sentence !== false)
}

/** One row for each phase and node. */
export const platformTable = ({ phases, title }: PlatformRun): string =>
  markdownTable(
    [title, "node", "replicas", "agent's CPU", "agent's memory", "requests", "engines' CPU", "engines' memory"],
    phases.flatMap(({ command, name, nodes, seconds }) => {
      const labels = [
        `${name}, ${seconds.toFixed(0)} s`,
        command && `one ${command.name}: ${command.seconds.toFixed(1)} s`,
        command && command.givenUp > 0 ? `${command.givenUp} gave up` : undefined
      ]
      const cpu = (millis: number) => `${(millis / 1000).toFixed(1)} s, ${percent(millis, seconds).toFixed(1)} %`
      return nodes.map((cost, index) => {
        const requests = Object.values(cost.requests).reduce((sum, count) => sum + count, 0)
        return [
          labels[index] ?? "",
          cost.node,
          String(cost.replicas),
          cpu(cost.agentCpuMillis),
          megabytes(cost.agentBytes),
          `${requests}, ${(requests / seconds).toFixed(1)}/s`,
          cpu(cost.engineCpuMillis),
          megabytes(cost.engineBytes)
        ]
      })
    })
  )

const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(0)} MB`
