/** Which nodes are restarted, in which order, and when a node counts as restarted. */
import { fewOf } from "@coterie/election/rules"

import type { RestartNode, RestartProgress } from "../responses.ts"

/** Whether operators may mean the node by this name. */
export const isCalled = ({ aliases, name }: RestartNode, given: string) => name === given || aliases.includes(given)

/** The nodes of these names, or all. A name that matches none is a mistake. */
export const selectNodes = (
  all: ReadonlyArray<RestartNode>,
  names: ReadonlyArray<string>
): ReadonlyArray<RestartNode> | { readonly mistake: string } => {
  const unknown = names.filter((given) => !all.some((node) => isCalled(node, given)))
  if (unknown.length > 0)
    return {
      mistake: `the engine has no node ${fewOf(unknown)}; nodes: ${fewOf(all.map(({ name }) => name))}`
    }
  return all.filter((node) => names.length === 0 || names.some((given) => isCalled(node, given)))
}

/** Where a restart of these nodes begins. It goes on with an unfinished one of the same nodes. */
export const progressFor = (
  nodes: ReadonlyArray<string>,
  earlier: RestartProgress | undefined
): RestartProgress | { readonly refusal: string } => {
  const { done = [], inTurn, left = [], requiredSettings, started } = earlier ?? {}
  if (started !== undefined && !nodes.includes(started.node))
    return {
      refusal: `an earlier restart stopped at ${started.node}, which may still go down; restart ${started.node} too, or run coterie restart --cancel`
    }
  const planned = new Set([...done, ...left])
  const isSame = planned.size === nodes.length && nodes.every((node) => planned.has(node))
  const interrupted = { started, ...(started && inTurn && { inTurn }) }
  return {
    ...(isSame ? { ...carried(earlier), done, left } : { done: [], left: nodes }),
    ...interrupted,
    ...(requiredSettings && { requiredSettings })
  }
}

const carried = ({ command, homes }: Partial<RestartProgress> = {}) => ({
  ...(command !== undefined && { command }),
  ...(homes && { homes })
})

/** What another command has done does not count for this one. The node at which it stopped still goes first. */
export const progressOfCommand = (progress: RestartProgress, command: string): RestartProgress => {
  const { done, homes, inTurn, left, requiredSettings, started } = progress
  return progress.command === command
    ? progress
    : {
        done: [],
        left: [...done, ...left],
        started: started && { ...started, succeeded: undefined },
        command,
        homes,
        inTurn,
        ...(requiredSettings && { requiredSettings })
      }
}

/** The agents that are to be drained now. */
export const drainsOf = ({ alsoDrain = [], drain }: RestartProgress): ReadonlyArray<string> =>
  drain === undefined ? [] : [drain, ...alsoDrain]

/** The nodes that are left. One that is unwell goes first, since no other may stop before it is back; leaders go last. */
export const inOrder = (
  nodes: ReadonlyArray<RestartNode>,
  { left, started }: Pick<RestartProgress, "left" | "started">
): ReadonlyArray<RestartNode> => {
  const ranks = ({ agent, answers, leadCount, name, trouble }: RestartNode) =>
    [name !== started?.node, answers, trouble === undefined, leadCount, agent?.isLeader === true].map(Number)
  const byRank = (one: RestartNode, other: RestartNode) =>
    ranks(one)
      .map((rank, index) => rank - (ranks(other)[index] ?? 0))
      .find((difference) => difference !== 0) ?? 0
  return nodes.filter(({ name }) => left.includes(name)).toSorted(byRank)
}

/** Where an unfinished restart stands. A command that failed or was interrupted may have left its node stopped. */
export const stoppedAt = (node: string, { started }: RestartProgress, title: string = node): string =>
  `stopped at ${title}${started?.node === node ? ", which may be down" : ""}; `

/** Whether another process answers than the one of `runId`. Without an id to compare, the node must have been seen down. */
export const hasRestarted = (runId: string | undefined, now: RestartNode, wasDown: boolean): boolean =>
  now.answers && (runId === undefined ? wasDown : now.runId !== undefined && now.runId !== runId)
