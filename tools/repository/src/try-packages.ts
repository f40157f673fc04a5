/**
 * Tries every package as a new user gets it, from the files that npm would publish. Run after a build.
 *
 * - Each alone with the newest `effect` that it allows, and all with the oldest: types, the README's example, the API of an embedded agent.
 * - `examples/custom-agent.ts` as a daemon and a command line.
 * - The install and start commands of `deploy/Dockerfile`.
 * - Every program of the READMEs and of `docs/` on the oldest Node that is supported.
 * - The program `coterie` as `npm install git+...` brings it, on the oldest Node that is supported and on an older one; `coterie --help` is timed.
 */
import { spawnSync } from "node:child_process"
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"

import { checkPacked } from "./checkPacked.ts"
import { examplesOf, pages } from "./pageExamples.ts"
import { read, root } from "./Sources.ts"
import { tryCustomAgent } from "./tryCustomAgent.ts"
import { tryDockerfile } from "./tryDockerfile.ts"
import { tryPage, tryShardsPage } from "./tryPage.ts"
import { compile, installInto, run, type Written } from "./UserFolder.ts"
import { withDaemon } from "./withDaemon.ts"

const names = ["membership", "election", "locality", "rebalancer", "node-agent"] as const
const helpBudgetMillis = 150
const home = mkdtempSync(join(tmpdir(), "coterie-packages-"))

type Versions = Readonly<Record<string, string>>
interface Manifest {
  readonly engines?: Versions
  readonly dependencies?: Versions
  readonly optionalDependencies?: Versions
  readonly peerDependencies?: Versions
}

const manifest = (folder: string): Manifest =>
  JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8")) as Manifest

/** Packs all packages, and the repository as npm packs it from git; the files by package name. */
const pack = (): ReadonlyMap<string, string> => {
  const workspaces = names.flatMap((name) => ["-w", `packages/${name}`])
  const packed = JSON.parse(
    run(
      "npm",
      ["pack", "--json", "--pack-destination", home, "--include-workspace-root", ...workspaces],
      root
    ).stdout
  ) as
    | ReadonlyArray<{ name: string; filename: string }>
    | Readonly<Record<string, { name: string; filename: string }>>
  return new Map(Object.values(packed).map(({ filename, name }) => [name, join(home, filename)]))
}

/** The packages and those of ours that they depend on, as no registry has them yet. */
const floorsOf = (packages: ReadonlyArray<string>): ReadonlyArray<string> => [
  ...new Set(
    packages.flatMap((name) => [
      name,
      ...floorsOf(
        Object.keys(manifest(`packages/${name}`).dependencies ?? {}).flatMap((dependency) =>
          dependency.startsWith("@coterie/") ? [dependency.slice("@coterie/".length)] : []
        )
      )
    ])
  )
]

const effectRange = (name: string): string => manifest(`packages/${name}`).peerDependencies?.["effect"] ?? ""

/** Installs packages with nothing but what they say they need, and `effect` in this version or range. */
const install = (
  packages: ReadonlyArray<string>,
  effect: string,
  files: ReadonlyMap<string, string>
): string =>
  installInto(join(home, `${packages.join("-")}-${effect}`), {
    ...Object.fromEntries(
      floorsOf(packages).map((name) => [`@coterie/${name}`, `file:${files.get(`@coterie/${name}`) ?? ""}`])
    ),
    effect
  })

/** Node 22 prints this in every program that uses `node:sqlite`. */
const sqliteNotice = /^\(node:\d+\) ExperimentalWarning: SQLite .*\n\(Use .*\n/

/** Runs what the READMEs of these packages show, and the agent's own trial; a program that warns or complains is a failure. */
const runExamples = (packages: ReadonlyArray<string>, folder: string, node = process.execPath): void => {
  const sources = packages.flatMap((name) => [
    ...examplesOf(`packages/${name}/README.md`).map(({ source }) => source),
    ...(name === "node-agent"
      ? ["embedded", "missingService"].map((example) =>
          read(`packages/node-agent/test/${example}.example.ts`)
        )
      : [])
  ])
  for (const program of compile(folder, sources)) {
    const { stderr, stdout } = run(node, [program], folder)
    if (stdout === "" || stderr.replace(sqliteNotice, "") !== "")
      throw new Error(`an example in ${folder} wrote: ${stdout}${stderr}`)
  }
}

/** The program of another version of Node. */
const otherNode = (version: string): string => {
  const platform = Object.keys(manifest("tools/repository").optionalDependencies ?? {}).find((name) =>
    existsSync(join(root, "node_modules", name))
  )
  if (platform === undefined) throw new Error("Node's package for this platform is not installed")
  const folder = installInto(join(home, `node-${version}`), { [platform]: version })
  return join(folder, "node_modules/.bin/node")
}

const timeHelp = (bin: string): number => {
  const times = Array.from({ length: 11 }, () => {
    const start = performance.now()
    run(process.execPath, [bin, "--help"], home)
    return performance.now() - start
  })
  return times.toSorted((a, b) => a - b)[5] ?? Number.NaN
}

const tryPackages = async (): Promise<void> => {
  const files = pack()
  for (const name of names) {
    const folder = install([name], effectRange(name), files)
    checkPacked(name, folder)
    runExamples([name], folder)
    console.log(
      `@coterie/${name}: installs alone with its README and licence, types resolve, its examples run`
    )
  }
  const agentFolder = install(["node-agent"], effectRange("node-agent"), files)
  await tryCustomAgent(compile(agentFolder, [read("examples/custom-agent.ts")]))
  console.log("examples/custom-agent.ts: compiles, runs, and loads only what it chose")
  const [withSql = ""] = compile(agentFolder, [
    `import { makeAgent } from "@coterie/node-agent/compose"
     import { builtInFeatures } from "@coterie/node-agent/features"
     makeAgent(builtInFeatures).main()`
  ])
  for (const program of [withSql, join(agentFolder, "node_modules/@coterie/node-agent/dist/bin.js")]) {
    trySql(process.execPath, program)
    await withDaemon([program], {}, (_, endpoint) => tryPage(endpoint))
  }
  await tryShardsPage(agentFolder)
  console.log(
    "@coterie/node-agent: sql and /ui work in its program and in a custom agent; so does /ui of runShards"
  )
  await tryDockerfile(home)
  console.log("deploy/Dockerfile: the agent and the tenants' example install, answer and stop")
  const shown = pages().flatMap(examplesOf)
  const programs = compile(
    install(names, effectRange("node-agent"), files),
    shown.map(({ source }) => source)
  )
  console.log(`all packages: the types of ${shown.length} programs on the pages resolve`)
  const oldestNode = (manifest("packages/node-agent").engines?.["node"] ?? "").replace(">=", "")
  const supported = otherNode(`${oldestNode}.0`)
  for (const [index, program] of programs.entries()) {
    // Each in a folder of its own, for the files that it writes.
    if (run(supported, [program], mkdtempSync(join(home, "page-"))).stdout === "")
      throw new Error(`${shown[index]?.name} printed nothing on Node ${oldestNode}`)
  }
  console.log(`all packages: the ${programs.length} programs on the pages run on Node ${oldestNode}`)
  for (const [range, packages] of Map.groupBy(names, effectRange)) {
    const oldest = range.replace("^", "")
    runExamples(packages, install(packages, oldest, files), supported)
    console.log(`${packages.join(", ")}: the same with effect ${oldest} on Node ${oldestNode}`)
  }
  await tryProgram(files.get("coterie") ?? "", supported, oldestNode)
}

/** The console needs WebAssembly and a child process from beside its own files. The query asks no agent. */
const trySql = (node: string, program: string): void => {
  process.env["XDG_CACHE_HOME"] = join(home, "cache")
  const { stderr, stdout } = run(
    node,
    [program, "sql", "--csv", "-c", "SELECT 'members'::regclass AS found"],
    home
  )
  if (stdout !== "found\nmembers\n" || stderr !== "") throw new Error(`coterie sql wrote: ${stdout}${stderr}`)
}

const tryProgram = async (file: string, supported: string, oldestNode: string): Promise<void> => {
  const folder = installInto(join(home, "program"), { coterie: `file:${file}` })
  const bin = join(folder, "node_modules/coterie/packages/node-agent/dist/bin.js")
  const demo: Written = run("npx", ["coterie", "dev", "--once", "--deadline-seconds", "120"], folder)
  console.log(`npx coterie dev --once: ${/Writes through .*/.exec(demo.stdout)?.[0] ?? demo.stdout}`)
  await withDaemon([bin], {}, (_, endpoint) => tryPage(endpoint))
  console.log("coterie agent: serves /ui")
  run(supported, [bin, "--version"], folder)
  trySql(supported, bin)
  console.log(`coterie sql: PostgreSQL answers on Node ${oldestNode}`)
  // A command loads only its own files, so a syntax that is too new for this Node may hide in any other.
  const files = globSync("program/*.{js,cjs}", { cwd: dirname(bin) })
  if (files.length === 0) throw new Error(`no files of the program beside ${bin}`)
  for (const each of files) run(supported, ["--check", each], dirname(bin))
  console.log(`the program's ${files.length} files parse on Node ${oldestNode}`)
  const refused = spawnSync(otherNode("20"), [bin, "--version"], { encoding: "utf8" })
  if (refused.status !== 1 || !refused.stderr.startsWith(`coterie: needs Node ${oldestNode} or later`))
    throw new Error(`on Node 20: ${refused.stdout}${refused.stderr}`)
  console.log(`on Node 20: ${refused.stderr.trim()}`)
  console.log(
    `coterie --help: median ${timeHelp(bin).toFixed(0)} ms of 11 (the bar is ${helpBudgetMillis} ms)`
  )
}

try {
  await tryPackages()
} finally {
  rmSync(home, { recursive: true, force: true })
}
