/** Real `coterie` processes. */
import { type ChildProcess, spawn } from "node:child_process"
import { mkdtemp, rm, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { freePorts } from "@coterie/tools-engines"
import { Schema } from "effect"

import { lifetimeNow } from "./lifetime.ts"
import { program } from "./program.ts"

export { freePorts }

/** How a process ended. */
export interface Ended {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** A process that runs until its test or file ends at the latest. */
export interface Running {
  readonly child: ChildProcess
  readonly ended: Promise<Ended>
  /** What it wrote so far. */
  readonly stdout: () => string
  readonly stderr: () => string
}

/**
 * Without the garbage collector's threads, an agent needs less processor time but more memory. The variable
 * `MEASURES_MEMORY` keeps them.
 */
const nodeFlags = ([command]: ReadonlyArray<string>, environment: Readonly<Record<string, string>>) =>
  command === "agent" && environment["MEASURES_MEMORY"] === undefined ? ["--single-threaded-gc"] : []

/**
 * Starts `coterie` with these arguments; `within` are words to put before the command, such as those that enter a
 * network namespace. The variable `PROGRAM` names another program.
 */
export const start = (
  args: ReadonlyArray<string>,
  environment: Readonly<Record<string, string>> = {},
  atEnd = lifetimeNow(),
  within: ReadonlyArray<string> = []
): Running =>
  startProcess(
    [...within, process.execPath, ...nodeFlags(args, environment), environment["PROGRAM"] ?? program, ...args],
    {
      PATH: process.env["PATH"] ?? "",
      NO_COLOR: "1",
      NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"] ?? "",
      ...environment
    },
    atEnd
  )

/** Starts any command, with only these environment variables. */
export const startProcess = (
  [command = "", ...words]: ReadonlyArray<string>,
  env: Readonly<Record<string, string>>,
  atEnd = lifetimeNow()
): Running => {
  const child = spawn(command, words, { env, stdio: ["ignore", "pipe", "pipe"] })
  let stdout = ""
  let stderr = ""
  child.stdout.on("data", (chunk: Buffer) => (stdout += chunk.toString()))
  child.stderr.on("data", (chunk: Buffer) => (stderr += chunk.toString()))
  const ended = new Promise<Ended>((resolve) => child.on("close", (code) => resolve({ code, stdout, stderr })))
  atEnd(() => {
    child.kill("SIGKILL")
    return ended
  })
  return { child, ended, stdout: () => stdout, stderr: () => stderr }
}

/** Runs `coterie` with these arguments to its end. */
export const run = (args: ReadonlyArray<string>, environment: Readonly<Record<string, string>> = {}): Promise<Ended> =>
  start(args, environment).ended

/**
 * The flag for a command that is to find a server hung. A command that has itself been stalled for much of its time
 * says so instead, and on a busy machine its start takes seconds.
 */
export const untilHung = ["--timeout", "30s"]

/** Writes a configuration into a private folder and returns its path. */
export const configFile = async (text: string, atEnd = lifetimeNow()): Promise<string> => {
  const folder = await mkdtemp(join(tmpdir(), "coterie-e2e-"))
  atEnd(() => rm(folder, { recursive: true, force: true }))
  const file = join(folder, "coterie.yaml")
  await writeFile(file, text, { mode: 0o600 })
  return file
}

/** Tries until the value satisfies the condition, for 40 s at most; the last value or error is in the failure. */
export const eventually = async <A>(attempt: () => Promise<A>, satisfies: (value: A) => boolean): Promise<A> => {
  const first = performance.now()
  for (;;) {
    const begun = performance.now()
    const outcome = await attempt().then(
      (value) => ({ ok: satisfies(value), value: value as unknown }),
      (error: unknown) => (error instanceof BrokenPromise ? Promise.reject(error) : { ok: false, value: error })
    )
    if (outcome.ok) return outcome.value as A
    if (performance.now() - first > 40_000)
      throw new Error(
        `not within 40 s; last: ${outcome.value instanceof Error ? outcome.value.message : JSON.stringify(outcome.value)}`
      )
    // Attempts must leave the processor to what they wait for: the costlier they are and the longer the wait, the rarer they get.
    const now = performance.now()
    await sleep(Math.min(50 + 2 * (now - begun) + (now - first) / 5, 500))
  }
}

/** Must not happen even once, so `eventually` does not try again. */
export class BrokenPromise extends Error {}

/** An agent whose API answers. */
export interface RunningAgent extends Running {
  readonly url: string
  readonly status: (path: string) => Promise<number>
  readonly text: (path: string) => Promise<string>
  /** The answer, checked against the schema of the API. */
  readonly read: <A>(schema: Schema.Codec<A, unknown>, path: string) => Promise<A>
}

/** Starts an agent and waits until it has started. */
export const startAgent = async (
  configuration: string,
  environment: Readonly<Record<string, string>> = {},
  atEnd = lifetimeNow()
): Promise<RunningAgent> => startAgentFrom(await configFile(configuration, atEnd), environment, atEnd)

/** Starts an agent from a file that is there already. */
export const startAgentFrom = async (
  file: string,
  environment: Readonly<Record<string, string>> = {},
  atEnd = lifetimeNow()
): Promise<RunningAgent> => {
  const running = start(["agent", "-c", file], environment, atEnd)
  const started = await eventually(
    async () =>
      running
        .stderr()
        .split("\n")
        .find((line) => line.includes('"agent.started"')),
    (line) => line !== undefined || (running.child.exitCode ?? running.child.signalCode) !== null
  ).catch((cause) => Promise.reject(new Error(`the agent has not started: ${running.stderr()}`, { cause })))
  if (started === undefined) throw new Error(`the agent ended: ${(await running.ended).stderr}`)
  const { api } = JSON.parse(started) as { api: string }
  const text = (path: string) => fetch(api + path).then((response) => response.text())
  return {
    ...running,
    url: api,
    status: (path) => fetch(api + path).then(({ status }) => status),
    text,
    read: async (schema, path) => Schema.decodeUnknownSync(schema)(JSON.parse(await text(path)))
  }
}

/** A configuration for a test: any free port for the API, state in the configuration's own folder. */
export const agentConfig = (id: string, more = "", peerPort = 0): string => `
cluster: e2e
node: { id: ${id}, stateFolder: state }
api: { ops: "127.0.0.1:0" }
peer: { listen: "127.0.0.1:${peerPort}" }
${more}`
