/** How soon the manual's first programs answer after a save under `node --watch`, counted from their imports. */
import { execFileSync } from "node:child_process"
import { once } from "node:events"
import { readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { freePorts, pollUntil } from "@coterie/tools-engines"
import { startChild } from "@coterie/tools-trials/harness/children"
import { tempDirectory } from "@coterie/tools-trials/harness/directories"
import { Effect } from "effect"

const root = join(import.meta.dirname, "../../../..")

/** A program as the manual has it. */
export interface WatchedProgram {
  /** Its name for `--scenario`. */
  readonly id: string
  readonly what: string
  readonly source: () => string
  readonly args: ReadonlyArray<string>
  /** Whether it has answered. `lines` is its output since its imports. */
  readonly hasAnswered: (lines: ReadonlyArray<string>, port: number) => Promise<boolean>
}

const greet = async (port: number): Promise<string> => {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: '{"name":"Ann"}' }
  return (await fetch(`http://127.0.0.1:${port}/v1/greetings`, request)).text()
}

export const watchedPrograms: ReadonlyArray<WatchedProgram> = [
  {
    id: "watch-entities",
    what: "a save of the README's entities under `node --watch`",
    source: () => {
      const blocks = readFileSync(join(root, "README.md"), "utf8").matchAll(/```ts\n([^`]*(?:`[^`]+)*?)```/g)
      const found = blocks.find(([, code]) => code?.includes("ShardCluster.layer"))?.[1]
      if (found === undefined) throw new Error("the README has no program with entities")
      return found
    },
    args: [],
    hasAnswered: async (lines) => lines.some((line) => /^\d+$/.test(line))
  },
  {
    id: "watch-agent",
    what: "a save of the guide's agent under `node --watch`",
    source: () => readFileSync(join(root, "examples/custom-agent.ts"), "utf8"),
    args: ["agent"],
    hasAnswered: async (_, port) => (await greet(port).catch(() => "")).includes("which leads")
  }
]

const until = (isTrue: () => boolean | Promise<boolean>): Promise<void> =>
  pollUntil(async () => ((await isTrue()) ? undefined : "no answer"), { timeoutMillis: 60_000, intervalMillis: 10 })

/** The time of each save, in ms. */
export const timeSaves = Effect.fnUntraced(function* (program: WatchedProgram, saves: number) {
  // Users run the built packages. Node would compile the sources anew after each save.
  execFileSync("npm", ["run", "--silent", "build"], { cwd: root, encoding: "utf8" })
  const directory = yield* tempDirectory("watch")
  const [port = 0, peerPort = 0] = yield* Effect.promise(() => freePorts(2))
  const file = join(directory, "program.mts")
  symlinkSync(join(root, "node_modules"), join(directory, "node_modules"))
  // Imports are hoisted, so the second line runs when they are done.
  const save = (number: number): void =>
    writeFileSync(file, `process.chdir(import.meta.dirname)\nconsole.log("imported ${number}")\n${program.source()}`)
  const env = {
    ...process.env,
    COTERIE_CLUSTER: "demo",
    COTERIE_NODE__ID: "n1",
    COTERIE_NODE__STATE_FOLDER: directory,
    COTERIE_API__OPS: `127.0.0.1:${port}`,
    COTERIE_PEER__LISTEN: `127.0.0.1:${peerPort}`
  }
  let run = { name: "", importedAt: 0, lines: Array<string>() }
  const onLine = (line: string): void => {
    const name = /imported \d+$/.exec(line)?.[0]
    if (name === undefined) run.lines.push(line)
    else run = { name, importedAt: performance.now(), lines: [] }
  }
  save(0)
  yield* Effect.acquireRelease(
    Effect.sync(() =>
      startChild([process.execPath, "--watch", file, ...program.args], {
        env,
        stdio: ["ignore", "pipe", "ignore"],
        onLine
      })
    ),
    // SIGKILL would leave the watched process running.
    (child) => Effect.promise(async () => child.kill("SIGTERM") && (await once(child, "exit")))
  )
  return yield* Effect.promise(async () => {
    const times: Array<number> = []
    for (let number = 0; number <= saves; number++) {
      if (number > 0) save(number)
      await until(async () => run.name === `imported ${number}` && (await program.hasAnswered(run.lines, port)))
      times.push(performance.now() - run.importedAt)
    }
    return times.slice(1)
  })
}, Effect.scoped)
