/** What is promised to the operator of agents. */
import type { Violation } from "./Violation.ts"

/** A command that has ended, or is still running. */
export interface Command {
  /** Such as `drain a`. */
  readonly line: string
  readonly at: number
  /** Undefined while it runs, and if it was killed. */
  exitCode: number | undefined
  output: string
}

/** What happened in a run of agents. */
export interface AgentsHistory {
  readonly mode: "advise" | "act"
  readonly commands: ReadonlyArray<Command>
  /** The true times of the transfers that reached the engine. */
  readonly transfers: ReadonlyArray<number>
  /** How often the engine has elected a leader by itself. */
  readonly elections: number
}

/** Commands that may move a group's leader, now or later. */
const moves = ({ line }: Command): boolean => /^(drain \w|undrain|pin|unpin|leader db)/.test(line)

/** All violations. A stop drains too, so `firstStopAt` counts as an operator's request. */
export const checkAgents = (history: AgentsHistory, firstStopAt: number): ReadonlyArray<Violation> => {
  const { commands, elections, mode, transfers } = history
  const askedAt = Math.min(firstStopAt, commands.find(moves)?.at ?? Infinity)
  const unasked = transfers.filter((at) => at < askedAt)
  const allowed = mode === "advise" ? 0 : 1 + elections
  return [
    ...unasked.slice(allowed).map((at) => ({
      rule: "unaskedMove",
      at,
      detail: `in the mode ${mode}, the agents moved the leader ${unasked.length} times after ${elections} elections`
    })),
    ...commands
      .filter(({ exitCode }) => exitCode === 1 || exitCode === 2)
      .map(({ at, exitCode, line }) => ({
        rule: "commandFailed",
        at,
        detail: `${line} exited with ${exitCode}`
      }))
  ]
}

/**
 * Whether a node is drained, by what the commands told the operator. Undefined if that is open: a command that ended
 * without a clear result may take effect later.
 */
export const isDrainedByCommands = (commands: ReadonlyArray<Command>, node: string): boolean | undefined => {
  const refused = 5
  const own = commands.filter(
    ({ exitCode, line }) => [`drain ${node}`, `undrain ${node}`].includes(line) && exitCode !== refused
  )
  return own.every(({ exitCode }) => exitCode === 0) ? own.at(-1)?.line === `drain ${node}` : undefined
}
