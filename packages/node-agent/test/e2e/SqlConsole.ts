/** Real processes of `coterie sql`, and real clients of its listener. */
import { execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { connect } from "node:net"
import { join } from "node:path"
import { stripVTControlCharacters } from "node:util"

import { assert } from "@effect/vitest"
import { Client, type ClientConfig, DatabaseError } from "pg"

import { encodeMessages, makeFramer, type Message } from "../../src/features/sql/core/framing.ts"
import { problemIn, stringsMessage } from "../../src/features/sql/core/messages.ts"
import { startupMessage } from "../../src/features/sql/session/Session.ts"
import { type Ended, eventually, type Running, start } from "./AgentProcess.ts"
import { lifetimeNow } from "./lifetime.ts"

const programs = process.env["COTERIE_PROGRAMS"] ?? ""

/** Has all consoles of a run share the snapshot of the engine. */
export const sharedCache = { XDG_CACHE_HOME: join(programs, "cache") }

/** Starts `agentWithRooms.program.ts` instead of `coterie`. */
export const customProgram = { PROGRAM: join(programs, "agentWithRooms.js") }

/** A listener. */
export interface RunningConsole extends Running {
  readonly url: string
  /** Runs the function with a connection of `pg`, and waits until that is closed. */
  readonly connected: <A>(use: (client: Client) => Promise<A>, config?: ClientConfig) => Promise<A>
}

/** Starts `coterie sql --listen` on a free port. */
export const startConsole = async (
  endpoint: string,
  args: ReadonlyArray<string> = [],
  environment: Readonly<Record<string, string>> = {},
  atEnd = lifetimeNow()
): Promise<RunningConsole> => {
  const running = start(
    ["sql", "--listen=127.0.0.1:0", "--endpoint", endpoint, ...args],
    { ...sharedCache, ...environment },
    atEnd
  )
  await Promise.race([once(running.child.stdout ?? assert.fail(), "data"), running.ended])
  const url = running.stdout().trim()
  assert.match(url, /^postgresql:/, running.stderr())
  return {
    ...running,
    url,
    connected: async (use, config) => {
      const client = new Client({ connectionString: url, ...config })
      client.on("error", () => undefined)
      await client.connect()
      try {
        return await use(client)
      } finally {
        await client.end()
      }
    }
  }
}

/** The error with which the server answers. */
export const refusal = (attempt: Promise<unknown>): Promise<DatabaseError> =>
  attempt.then(
    () => assert.fail("the statement succeeded"),
    (error: unknown) => (error instanceof DatabaseError ? error : Promise.reject(error))
  )

/** The rows of a query as arrays. */
export const rowsOf = async (
  client: Client,
  text: string,
  values: Array<unknown> = []
): Promise<Array<Array<unknown>>> => (await client.query({ text, values, rowMode: "array" })).rows

/** Runs a client program to its end. */
export const runClient = (program: string | undefined, args: ReadonlyArray<string>, input = ""): Promise<Ended> =>
  new Promise((resolve) => {
    const child = execFile(
      program ?? "",
      args,
      { env: { PATH: process.env["PATH"], LANG: "C.UTF-8" } },
      (_, stdout, stderr) => resolve({ code: child.exitCode, stdout, stderr })
    )
    child.stdin?.on("error", () => undefined).end(input)
  })

/** Starts a program on a terminal. `enter` types a text, and waits for what the program prints after it. */
export const onTerminal = (words: ReadonlyArray<string>, environment: Readonly<Record<string, string>> = {}) => {
  const command = words.map((word) => `'${word}'`).join(" ")
  const child = spawn("script", ["--quiet", "--return", "--command", `exec ${command}`, "/dev/null"], {
    env: { PATH: process.env["PATH"], TERM: "xterm", ...environment }
  })
  const ended = new Promise((resolve) => child.on("close", resolve))
  lifetimeNow()(() => (child.kill("SIGKILL"), ended))
  let screen = ""
  child.stdout.on("data", (chunk: Buffer) => (screen += chunk.toString()))
  return {
    ended,
    enter: (text: string, expected: RegExp): Promise<string> => {
      const since = text === "" ? 0 : screen.length
      child.stdin.write(text)
      return eventually(
        async () => stripVTControlCharacters(screen.slice(since)),
        (shown) => expected.test(shown)
      )
    }
  }
}

/**
 * Sends messages such as `Q SELECT 1` without waiting; `execute SQL` is Parse, Bind and Execute. Returns each
 * completion, error and ReadyForQuery.
 */
export const sendRaw = async (url: string, lines: ReadonlyArray<string>): Promise<string> => {
  const { hostname, password, port } = new URL(url)
  const messages = [`p ${password}`, ...lines, "X"].flatMap((line): ReadonlyArray<Message> => {
    const [type = "", ...words] = line.split(" ")
    if (type !== "execute") return [words.length === 0 ? stringsMessage(type) : stringsMessage(type, words.join(" "))]
    return [
      stringsMessage("P", "", words.join(" "), "", ""),
      { type: "B", body: Buffer.alloc(8) },
      { type: "E", body: Buffer.alloc(5) }
    ]
  })
  const socket = connect(Number(port), hostname)
  socket.write(encodeMessages([startupMessage, ...messages]))
  const framer = makeFramer()
  framer.push(Buffer.concat(await socket.toArray()))
  const answers = []
  for (
    let next = framer.next({ bytesMax: 1e6 });
    next !== undefined && "type" in next;
    next = framer.next({ bytesMax: 1e6 })
  ) {
    if (next.type === "C") answers.push("C")
    if (next.type === "E") answers.push(`E${problemIn(next).code}`)
    if (next.type === "Z") answers.push(`Z${next.body.toString()}`)
  }
  // The first ends the login.
  return answers.slice(1).join(" ")
}
