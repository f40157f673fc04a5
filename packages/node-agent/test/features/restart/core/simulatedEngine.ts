/** An engine that does what `nextStep` says, and notes every harm. It judges by its own rules, not by `okToStop`. */
import { nextStep } from "../../../../src/features/restart/core/nextStep.ts"
import { nodesOf } from "../../../../src/features/restart/core/nodesOf.ts"
import { requestOf, type Terms } from "../../../../src/features/restart/core/requestOf.ts"
import type { RestartRequest, View } from "../../../../src/features/restart/core/RestartRequest.ts"

export interface Group {
  readonly name: string
  readonly rule: "quorum" | "promotion"
  leader: string
  readonly copies: ReadonlyArray<string>
  readonly isVolatile?: boolean
}

export interface Cluster {
  /** The host of each member. */
  readonly hosts: Readonly<Record<string, string>>
  readonly groups: ReadonlyArray<Group>
  readonly findings?: View["reading"]["findings"]
  readonly unchecked?: View["reading"]["unchecked"]
  readonly choosesSuccessor?: boolean
}

export const plainTerms: Terms = {
  by: "node",
  allowsDowntime: false,
  acceptsLoss: false,
  acceptsUnchecked: false
}

/** `below(n)` gives how long members are down and behind, and which handovers fail. */
export const simulate = (
  cluster: Cluster,
  names,
  terms: Partial<Terms> = {},
  below: (count: number) => number = () => 0
) => {
  const { choosesSuccessor, findings = [], hosts, unchecked = [] } = cluster
  const groups = structuredClone(cluster.groups)
  const members = Object.keys(hosts)
  const lives = new Map(members.map((name) => [name, { run: 0, upAt: 0, currentAt: 0 }]))
  let now = 0
  const isUp = (name) => now >= lives.get(name).upAt
  const isCurrent = (name) => now >= lives.get(name).currentAt
  const stateOf = (name) => (isCurrent(name) ? "current" : isUp(name) ? "behind" : "down")
  const replicaOf = (member, isVolatile?) => ({ member, canLead: true, state: stateOf(member), isVolatile }) as const

  const view = (): View => {
    const primaries = groups.filter(({ rule }) => rule === "promotion").map(({ leader }) => replicaOf(leader))
    const reading = {
      members: members.map((name) =>
        isUp(name)
          ? { name, host: hosts[name], runId: `${lives.get(name).run}` }
          : { name, host: hosts[name], silence: { cause: "refused", detail: "refused" } as const }
      ),
      groups: [
        ...groups.map(({ copies, isVolatile, leader, name, rule }) => ({
          kind: "group",
          name,
          rule,
          leader,
          copies: copies.map((one) => replicaOf(one, isVolatile))
        })),
        ...(primaries.length === 0 ? [] : [{ kind: "vote", name: "of all", rule: "vote", copies: primaries } as const])
      ],
      findings,
      unchecked
    }
    return {
      reading,
      nodes: nodesOf(reading),
      draining: [],
      chooserOf: () => (choosesSuccessor === true ? "engine" : "we")
    }
  }

  const harms: Array<string> = []
  const turns: Array<ReadonlyArray<string>> = []
  const stop = (stopping: ReadonlyArray<string>) => {
    for (const { copies, isVolatile, leader, name, rule } of groups.filter((group) =>
      group.copies.some((one) => stopping.includes(one))
    )) {
      const remaining = copies.filter((one) => !stopping.includes(one) && isCurrent(one))
      if (copies.length === 1) harms.push(`${isVolatile === true ? "lost" : "away"} ${name}`)
      else if (stopping.includes(leader) || (rule === "quorum" && 2 * remaining.length <= copies.length))
        harms.push(`stopped ${name}`)
    }
    for (const name of stopping) {
      const upAt = now + 1 + below(4)
      lives.set(name, { run: lives.get(name).run + 1, upAt, currentAt: upAt + below(4) })
    }
  }

  const request: RestartRequest = requestOf({ ...plainTerms, ...terms }, { done: [], left: names }, view())
  let handOverCount = 0
  for (; now < 2000; now++) {
    const seen = view()
    const step = nextStep(request, seen)
    if (step._tag === "Begin") Object.assign(request, { turn: step.turn })
    else if (step._tag === "Run") {
      turns.push(step.turn.nodes)
      // The command stops what `by` says, whatever the plan believes.
      stop(
        members.filter((one) =>
          step.turn.nodes.some((node) => (request.by === "host" ? hosts[node] === hosts[one] : node === one))
        )
      )
      Object.assign(request, { result: { before: seen.nodes, seenDown: [] } })
    } else if (step._tag === "EndTurn") {
      const { nodes } = request.turn
      Object.assign(request, {
        done: [...request.done, ...nodes],
        left: request.left.filter((one) => !nodes.includes(one)),
        turn: undefined,
        result: undefined
      })
    } else if ("moves" in step)
      for (const { group, to } of step.moves.filter(() => below(4) < 3)) {
        handOverCount++
        if (!isCurrent(to)) harms.push(`lost writes of ${group.name}`)
        groups.find(({ name }) => name === group.name).leader = to
      }
    else if (step._tag !== "Wait") {
      const isWell = members.every(isUp) && groups.every(({ copies }) => copies.every(isCurrent))
      return {
        end: step._tag,
        reasons: step.reasons?.join("\n"),
        done: request.done,
        turns,
        harms,
        groups,
        handOverCount,
        isWell
      }
    }
  }
  throw new Error("the restart has not ended")
}
