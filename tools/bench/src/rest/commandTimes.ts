/** How long commands take from start to exit, in turns with a Node that does nothing. */
import { execFile } from "node:child_process"
import { setTimeout as delay } from "node:timers/promises"
import { promisify } from "node:util"

import { markdownTable } from "@coterie/tools-trials/harness/table"

import { median } from "../harness/median.ts"

/** Times of one command in ms. */
export interface CommandRow {
  readonly command: string
  /** Its first run, before its code is cached. */
  readonly firstMillis: number
  readonly medianMillis: number
  /** Median of Node alone. */
  readonly nodeMillis: number
}

const commands = ["--help", "status", "engine", "members", "leader"]
const runs = 15

/** Longer than an agent keeps its answers, so that it has to ask its peers each time. */
const pauseMillis = 1100

/** The promise: under 150 ms where Node alone takes 40. */
const timesNodeMax = 150 / 40

/** Runs each command against the agent at the endpoint. `cacheFolder` should be empty. */
export const commandTimes = async (
  program: string,
  { cacheFolder, endpoint }: { readonly cacheFolder: string; readonly endpoint: string }
): Promise<ReadonlyArray<CommandRow>> => {
  const env = { COTERIE_ENDPOINT: endpoint, NODE_COMPILE_CACHE: cacheFolder }
  const time = async (...words: ReadonlyArray<string>): Promise<number> => {
    await delay(pauseMillis / 2)
    const start = performance.now()
    await promisify(execFile)(process.execPath, words, { env })
    return performance.now() - start
  }
  const rows: Array<CommandRow> = []
  for (const command of commands) {
    const firstMillis = await time(program, command)
    const own: Array<number> = []
    const node: Array<number> = []
    for (let run = 0; run < runs; run++) {
      node.push(await time("--eval", ""))
      own.push(await time(program, command))
    }
    rows.push({ command, firstMillis, medianMillis: median(own), nodeMillis: median(node) })
  }
  return rows
}

/** The commands that are too slow for this machine. */
export const slowCommands = (rows: ReadonlyArray<CommandRow>): ReadonlyArray<string> =>
  rows
    .filter(({ medianMillis, nodeMillis }) => medianMillis >= nodeMillis * timesNodeMax)
    .map(
      ({ command, medianMillis, nodeMillis }) =>
        `coterie ${command}: ${medianMillis.toFixed(0)} ms, against a limit of ${(nodeMillis * timesNodeMax).toFixed(0)}`
    )

/** The rows for people. */
export const commandTable = (rows: ReadonlyArray<CommandRow>): string =>
  markdownTable(
    ["command", "first run", "median", "Node alone"],
    rows.map(({ command, firstMillis, medianMillis, nodeMillis }) =>
      [`coterie ${command}`].concat([firstMillis, medianMillis, nodeMillis].map((millis) => `${millis.toFixed(0)} ms`))
    )
  )
