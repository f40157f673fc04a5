/** The single executable beside the installed program: size on disk, time of commands, and memory of an agent. */
import { execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { setTimeout as delay } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { gzipSync } from "node:zlib"

import { freePorts, httpAnswer, pollUntil, startEtcdCluster } from "@coterie/tools-engines"
import { boundToUs } from "@coterie/tools-trials/harness/boundToUs"
import { bundleAgent } from "@coterie/tools-trials/harness/bundleAgent"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { Effect } from "effect"

import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"
import { median } from "../harness/median.ts"

const buildScript = fileURLToPath(new URL("../../../../packages/node-agent/buildExecutable.ts", import.meta.url))

/** One form of the program. */
interface Form {
  readonly command: ReadonlyArray<string>
  /** All that it needs on a host. */
  readonly files: ReadonlyArray<string>
  /** For its caches and its agent's state. */
  readonly folder: string
}

/** A figure of each form. */
interface Row {
  readonly what: string
  readonly unit: "MB" | "ms"
  readonly values: ReadonlyArray<number>
}

const megabytes = (sizes: ReadonlyArray<number>): number => sizes.reduce((sum, size) => sum + size, 0) / 1e6

const sizeRows = (forms: ReadonlyArray<Form>): ReadonlyArray<Row> => [
  {
    what: "size, with Node",
    unit: "MB",
    values: forms.map(({ files }) => megabytes(files.map((file) => statSync(file).size)))
  },
  {
    what: "size after gzip",
    unit: "MB",
    values: forms.map(({ files }) => megabytes(files.map((file) => gzipSync(readFileSync(file)).length)))
  }
]

/** The median of each form. The forms take turns, after one run each that fills their caches. */
const timeRow = async (
  what: string,
  words: ReadonlyArray<string>,
  { forms, rounds }: { readonly forms: ReadonlyArray<Form>; readonly rounds: number }
): Promise<Row> => {
  const times = forms.map((): Array<number> => [])
  for (let round = 0; round <= rounds; round++)
    for (const [index, { command, folder }] of forms.entries()) {
      const [program = "", ...args] = [...command, ...words]
      const start = performance.now()
      await promisify(execFile)(program, args, { env: { TMPDIR: folder, XDG_CACHE_HOME: folder } })
      if (round > 0) times[index]?.push(performance.now() - start)
    }
  return { what, unit: "ms", values: times.map(median) }
}

/** Starts an agent beside the engine, and waits until its API answers. */
const startAgent = Effect.fnUntraced(function* ({ command, folder }: Form, url: string) {
  const [port = 0] = yield* Effect.promise(() => freePorts(1))
  const endpoint = `127.0.0.1:${port}`
  const file = join(folder, "coterie.yaml")
  const settings = {
    cluster: "bench",
    node: { id: "n1", stateFolder: folder },
    api: { ops: endpoint },
    peer: { listen: "127.0.0.1:0" },
    backend: { kind: "etcd", url }
  }
  writeFileSync(file, JSON.stringify(settings), { mode: 0o600 })
  const [program, ...args] = [...boundToUs, ...command, "agent", "-c", file]
  const start = performance.now()
  const { pid = 0 } = yield* Effect.acquireRelease(
    Effect.sync(() => spawn(program, args, { stdio: "ignore" })),
    (child) =>
      Effect.promise(async () => {
        if (child.exitCode === null && child.kill("SIGKILL")) await once(child, "exit")
      })
  )
  const notYet = async () =>
    (await httpAnswer(`http://${endpoint}/v1/members`)).status === 200 ? undefined : "the agent does not answer"
  yield* Effect.promise(() => pollUntil(notYet, { timeoutMillis: 60_000, intervalMillis: 10 }))
  return { endpoint, pid, startMillis: performance.now() - start }
})

/**
 * Mapped files are the kernel's cache: processes share them, and their size depends on how the file was last read or
 * written.
 */
const memoryRows = (pids: ReadonlyArray<number>): ReadonlyArray<Row> =>
  Object.entries({ RssAnon: "an agent's own memory", RssFile: "its mapped files" }).map(([field, what]) => ({
    what,
    unit: "MB",
    values: pids.map((pid) => {
      const status = readFileSync(`/proc/${pid}/status`, "utf8")
      return (Number(new RegExp(`^${field}:\\s+(\\d+)`, "m").exec(status)?.[1]) * 1024) / 1e6
    })
  }))

/** Builds the executable, and the installed program. */
const buildForms = Effect.gen(function* () {
  const bin = yield* bundleAgent
  const folder = dirname(bin)
  const chunks = readdirSync(join(folder, "program"), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name, parentPath }) => join(parentPath, name))
  yield* Effect.promise(() => promisify(execFile)(process.execPath, [buildScript, folder]))
  const executable = join(folder, "coterie")
  const forms: ReadonlyArray<Form> = [
    { command: [executable], files: [executable], folder: join(folder, "executable") },
    {
      command: [process.execPath, bin],
      files: [process.execPath, bin, ...chunks],
      folder: join(folder, "installed")
    }
  ]
  for (const form of forms) mkdirSync(form.folder)
  return forms
})

/** Times each command `rounds` times, and reads the agents' memory after `seconds` of rest. */
export const executableBenchmark = (rounds: number, seconds: number): Promise<BenchmarkReport> =>
  Effect.gen(function* () {
    const forms = yield* buildForms
    const url = (yield* startEtcdCluster()).nodes[0]?.url ?? ""
    // An agent is busy for a moment after its start, which would slow the next one.
    const agents = yield* Effect.forEach(forms, (form) => Effect.delay(startAgent(form, url), "3 seconds"))
    const endpoint = ["--endpoint", agents[0]?.endpoint ?? ""]
    const rows = yield* Effect.promise(async (): Promise<ReadonlyArray<Row>> => {
      await delay(seconds * 1000)
      const memory = memoryRows(agents.map(({ pid }) => pid))
      return [
        ...sizeRows(forms),
        await timeRow("`coterie --help`", ["--help"], { forms, rounds }),
        await timeRow("`coterie members`", ["members", ...endpoint], { forms, rounds }),
        await timeRow("`coterie sql`, one query", ["sql", "-c", "TABLE members", ...endpoint], {
          forms,
          rounds
        }),
        { what: "an agent's start", unit: "ms", values: agents.map(({ startMillis }) => startMillis) },
        ...memory
      ]
    })
    const cells = rows.map(({ unit, values, what }) =>
      [what].concat(values.map((value) => `${value.toFixed(0)} ${unit}`))
    )
    return { tables: [markdownTable(["", "executable", "installed"], cells)], data: { rows }, broken: [] }
  }).pipe(Effect.scoped, Effect.runPromise)
