/** Reloads real agents, and reads their logs. */
import { writeFile } from "node:fs/promises"

import { eventually, type Running, type RunningAgent } from "./AgentProcess.ts"

/** The agent's configuration file. */
export const fileOf = ({ child }: Running): string => child.spawnargs.at(-1) ?? ""

/** Waits for a log line of this event, and returns all of them. */
export const awaitLogged = (agent: Running, event: string) =>
  eventually(
    async () =>
      agent
        .stderr()
        .split("\n")
        .filter((line) => line.includes(`"event":"${event}"`))
        .map((line) => JSON.parse(line) as Record<string, unknown>),
    (lines) => lines.length > 0
  )

/** Asks for a reload, after writing the text into the agent's file if one is given. Returns the report or the problem. */
export const reload = async (agent: RunningAgent, text?: string) => {
  if (text !== undefined) await writeFile(fileOf(agent), text)
  const response = await fetch(`${agent.url}/v1/reload`, { method: "POST" })
  return (await response.json()) as { changes: Array<{ key: string }>; problems?: Array<string> }
}
