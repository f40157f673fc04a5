/**
 * Tries every package as a new user gets it, from the files that npm would publish. Run after a build.
 *
 * - Each alone with the newest `effect` that it allows, and all with the oldest: types, the README's example, the API
 *   of an embedded agent.
 * - The declarations of every export, without `skipLibCheck`.
 * - `lead` and `runShards` in one file of esbuild, and on Bun; a custom agent in one file too.
 * - A CommonJS application with Jest, `signal-exit` and ioredis 5.
 * - `examples/custom-agent.ts` as a daemon and a command line, installed by pnpm.
 * - `examples/kv` with the default `lib`: its test, as a cluster that loses its leader, and as agents.
 * - The install and start commands of `deploy/Dockerfile`.
 * - Every program of the READMEs and of `docs/` on the oldest Node that is supported.
 * - The program `coterie` as `npm install git+...` brings it, on the oldest Node that is supported and on an older one;
 *   `coterie --help` is timed.
 */
import { spawnSync } from "node:child_process"
import { copyFileSync, cpSync, existsSync, globSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"

import { checkDeclarations } from "./checkDeclarations.ts"
import { checkPacked } from "./checkPacked.ts"
import { installWithPnpm, pnpmVersion } from "./installWithPnpm.ts"
import { editorExamples, examplesOf, type PageExample, pages, runExample } from "./pageExamples.ts"
import { packageFolders as names } from "./release/Packages.ts"
import { read, root } from "./Sources.ts"
import { tryApplications } from "./tryApplications.ts"
import { tryBundledAgent, tryBundles } from "./tryBundles.ts"
import { tryCustomAgent } from "./tryCustomAgent.ts"
import { tryDockerfile } from "./tryDockerfile.ts"
import { tryKvAgents, tryKvNodes } from "./tryKv.ts"
import { tryPage, tryShardsPage } from "./tryPage.ts"
import { compile, compileProject, installInto, run, type Written } from "./UserFolder.ts"
import { withDaemon } from "./withDaemon.ts"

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

const oldestNode = (manifest("packages/node-agent").engines?.["node"] ?? "").replace(">=", "")

/** Packs all packages, and the repository as npm packs it from git. Returns the files by package name. */
const pack = (): ReadonlyMap<string, string> => {
  const workspaces = names.flatMap((name) => ["-w", `packages/${name}`])
  const { stdout } = run(
    "npm",
    ["pack", "--json", "--pack-destination", home, "--include-workspace-root", ...workspaces],
    root
  )
  const list = JSON.parse(stdout) as
    | ReadonlyArray<{ name: string; filename: string }>
    | Readonly<Record<string, { name: string; filename: string }>>
  return new Map(Object.values(list).map(({ filename, name }) => [name, join(home, filename)]))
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

/** The packages with nothing but what they say they need, and `effect` in this version or range. */
const dependenciesOf = (
  packages: ReadonlyArray<string>,
  effect: string,
  files: ReadonlyMap<string, string>
): Versions => ({
  ...Object.fromEntries(
    floorsOf(packages).map((name) => [`@coterie/${name}`, `file:${files.get(`@coterie/${name}`) ?? ""}`])
  ),
  effect
})

/** Installs them with npm. Trials that need the same packages share a folder. */
const install = (packages: ReadonlyArray<string>, effect: string, files: ReadonlyMap<string, string>): string => {
  const folder = join(home, `${floorsOf(packages).toSorted().join("-")}-${effect}`)
  return existsSync(folder) ? folder : installInto(folder, dependenciesOf(packages, effect, files))
}

/**
 * Runs what the READMEs of these packages show, and the agent's own trial; a program that warns or complains is a
 * failure.
 */
const runExamples = (packages: ReadonlyArray<string>, folder: string, node = process.execPath): void => {
  const sources = packages.flatMap((name) => [
    ...examplesOf(`packages/${name}/README.md`).map(({ source }) => source),
    ...(name === "node-agent"
      ? ["embedded", "missingService"].map((example) => read(`packages/node-agent/test/${example}.example.ts`))
      : []),
    ...(name === "rebalancer"
      ? ["shardKinds", "entities"].map((example) => read(`packages/rebalancer/test/${example}.example.ts`))
      : [])
  ])
  for (const program of compile(folder, sources)) {
    const { stderr, stdout } = run(node, [program], folder)
    if (stdout === "" || stderr !== "") throw new Error(`an example in ${folder} wrote: ${stdout}${stderr}`)
  }
}

type Tools = ReturnType<typeof installTools>

/** Other versions of Node, Bun, esbuild and pnpm, each from its makers' package and all in one install. */
const installTools = () => {
  const node = Object.keys(manifest("tools/repository").optionalDependencies ?? {}).find((name) =>
    existsSync(join(root, "node_modules", name))
  )
  if (node === undefined) throw new Error("Node's package for this platform is not installed")
  const folder = installInto(join(home, "tools"), {
    supported: `npm:${node}@${oldestNode}.0`,
    unsupported: `npm:${node}@24`,
    bun: `npm:@oven/bun-${process.platform}-${process.arch.replace("arm64", "aarch64")}@1.5.0`,
    esbuild: "0.28.2",
    pnpm: pnpmVersion
  })
  const program = (path: string) => join(folder, "node_modules", path)
  return {
    supported: program("supported/bin/node"),
    unsupported: program("unsupported/bin/node"),
    bun: program("bun/bin/bun"),
    esbuild: program(".bin/esbuild"),
    pnpm: program(".bin/pnpm")
  }
}

/**
 * Runs the programs four at a time, because they mostly wait. Each has a folder of its own, for the files that it
 * writes.
 */
const runPages = async (node: string, programs: ReadonlyArray<string>, examples: ReadonlyArray<PageExample>) => {
  const waiting = examples.entries()
  const work = async () => {
    for (const [index, example] of waiting) {
      const printed = await runExample(example, [node, programs[index] ?? ""], mkdtempSync(join(home, "page-")))
      if (printed === "") throw new Error(`${example.name} printed nothing on ${node}`)
    }
  }
  await Promise.all(Array.from({ length: 4 }, work))
}

const timeHelp = (bin: string): number => {
  const times = Array.from({ length: 11 }, () => {
    const start = performance.now()
    run(process.execPath, [bin, "--help"], home)
    return performance.now() - start
  })
  return times.toSorted((a, b) => a - b)[5] ?? Number.NaN
}

const tryEachAlone = (files: ReadonlyMap<string, string>): void => {
  for (const name of names) {
    const folder = install([name], effectRange(name), files)
    checkPacked(name, folder)
    runExamples([name], folder)
    console.log(`@coterie/${name}: installs alone with its README and licence, types resolve, its examples run`)
  }
}

const tryAlone = (files: ReadonlyMap<string, string>, tools: Tools): void => {
  tryEachAlone(files)
  tryBundles(install(["rebalancer"], effectRange("rebalancer"), files), home, tools)
  console.log("lead and runShards: run from one file of esbuild without pg, as ES module and as CommonJS, and on Bun")
  tryApplications(dependenciesOf(["rebalancer"], effectRange("rebalancer"), files), home)
  console.log("CommonJS: installs beside ioredis 5, passes Jest 29 and 30, and ends at SIGTERM beside signal-exit")
  for (const [range, packages] of Map.groupBy(names, effectRange)) {
    const oldest = range.replace("^", "")
    runExamples(packages, install(packages, oldest, files), tools.supported)
    console.log(`${packages.join(", ")}: the same with effect ${oldest} on Node ${oldestNode}`)
  }
}

const tryTogether = async (files: ReadonlyMap<string, string>, tools: Tools): Promise<void> => {
  const { supported } = tools
  const folder = install(names, effectRange("node-agent"), files)
  console.log(`all packages: the declarations of ${checkDeclarations(names, folder)} exports pass without skipLibCheck`)
  const shown = pages().flatMap(examplesOf)
  // Pages show these clients. They come last, so that nothing above could rely on them.
  // It is a copy, because a link would find the repository's own Effect.
  const sqlite = "node_modules/@effect/sql-sqlite-node"
  cpSync(join(root, sqlite), join(folder, sqlite), { recursive: true })
  symlinkSync(join(root, "node_modules/etcd3"), join(folder, "node_modules/etcd3"))
  const [custom = "", withSql = "", ...programs] = compile(folder, [
    read("examples/custom-agent.ts"),
    `import { makeAgent } from "@coterie/node-agent/compose"
     import { builtInFeatures } from "@coterie/node-agent/features"
     makeAgent(builtInFeatures).main()`,
    ...[...shown, ...editorExamples()].map(({ source }) => source)
  ])
  await runPages(supported, programs, shown)
  console.log(`all packages: the ${programs.length} programs on the pages compile, and run on Node ${oldestNode}`)
  await tryKv(supported, compileProject(folder, "examples/kv"))
  const strict = installWithPnpm(
    tools.pnpm,
    join(home, "pnpm"),
    dependenciesOf(names, effectRange("node-agent"), files)
  )
  await tryAgents(strict, { custom, withSql })
  await tryBundledAgent(strict, home, tools.esbuild)
  console.log("a custom agent: runs from one file of esbuild, without node_modules")
  await tryDockerfile(home)
  console.log("deploy/Dockerfile: the agent and the tenants' example install, answer and stop")
  await tryProgram(files.get("coterie") ?? "", tools)
}

const tryKv = async (node: string, folder: string): Promise<void> => {
  run(node, [join(folder, "kv.test.js")], folder)
  await tryKvNodes([node, join(folder, "node.js")])
  await tryKvAgents([node, join(folder, "agent.js")])
  console.log("examples/kv: passes its test; every key has one owner after a kill of the leader, a join and a drain")
}

/** Runs compiled agents, and the package's own program, in a folder that pnpm has installed. */
const tryAgents = async (folder: string, compiled: { custom: string; withSql: string }): Promise<void> => {
  if (globSync("node_modules/.pnpm/*pglite*", { cwd: folder }).length > 0)
    throw new Error("PGlite is installed beside the copy in @coterie/node-agent")
  const custom = join(folder, "custom.js")
  const withSql = join(folder, "withSql.js")
  copyFileSync(compiled.custom, custom)
  copyFileSync(compiled.withSql, withSql)
  await tryCustomAgent([custom])
  console.log("examples/custom-agent.ts: compiles, runs with pnpm, and loads only what it chose")
  for (const program of [withSql, join(folder, "node_modules/@coterie/node-agent/dist/bin.js")]) {
    trySql(process.execPath, program)
    await withDaemon([program], {}, (_, endpoint) => tryPage(endpoint))
  }
  await tryShardsPage(folder)
  console.log("@coterie/node-agent: sql and /ui work in its program and in a custom agent; so does /ui of runShards")
}

/** The console needs WebAssembly and a child process from beside its own files. The query asks no agent. */
const trySql = (node: string, program: string): void => {
  process.env["XDG_CACHE_HOME"] = join(home, "cache")
  const { stderr, stdout } = run(node, [program, "sql", "--csv", "-c", "SELECT 'members'::regclass AS found"], home)
  if (stdout !== "found\nmembers\n" || stderr !== "") throw new Error(`coterie sql wrote: ${stdout}${stderr}`)
}

/** Parses the files that its arguments name, as `node --check` does for one. */
const parseFiles = `for (const file of process.argv.slice(1))
  new vm.SourceTextModule(fs.readFileSync(file, "utf8"), { identifier: file })`

/** Node's own undici takes 100 ms to load, and one import of all of `node:http` is enough to load it. */
const tryLead = (bin: string, folder: string): void => {
  const list = 'data:text/javascript,process.on("exit", () => console.log(process.moduleLoadList.join()))'
  const command = ["lead", "--store", "sqlite:lease.db", "--name", "job", "--", "true"]
  const { stdout } = run(process.execPath, ["--import", list, bin, ...command], folder)
  if (!stdout.includes("NativeModule fs") || stdout.includes("deps/undici"))
    throw new Error(`coterie lead has loaded: ${stdout}`)
}

const tryProgram = async (file: string, { supported, unsupported }: Tools): Promise<void> => {
  const folder = installInto(join(home, "program"), { coterie: `file:${file}` })
  const bin = join(folder, "node_modules/coterie/packages/node-agent/dist/bin.js")
  const demo: Written = run("npx", ["coterie", "dev", "--once", "--deadline-seconds", "120"], folder)
  console.log(`npx coterie dev --once: ${/Writes through .*/.exec(demo.stdout)?.[0] ?? demo.stdout}`)
  await withDaemon([bin], {}, (_, endpoint) => tryPage(endpoint))
  console.log("coterie agent: serves /ui")
  tryLead(bin, folder)
  run(supported, [bin, "--version"], folder)
  trySql(supported, bin)
  console.log(`coterie sql: PostgreSQL answers on Node ${oldestNode}`)
  // A command loads only its own files, so a syntax that is too new for this Node may hide in any other.
  const files = globSync("program/*.js", { cwd: dirname(bin) })
  if (files.length === 0) throw new Error(`no files of the program beside ${bin}`)
  run(supported, ["--experimental-vm-modules", "-e", parseFiles, ...files], dirname(bin))
  console.log(`the program's ${files.length} files parse on Node ${oldestNode}`)
  const refused = spawnSync(unsupported, [bin, "--version"], { encoding: "utf8" })
  if (refused.status !== 1 || !refused.stderr.startsWith(`coterie: needs Node ${oldestNode} or later`))
    throw new Error(`on Node 24: ${refused.stdout}${refused.stderr}`)
  console.log(`on Node 24: ${refused.stderr.trim()}`)
  console.log(`coterie --help: median ${timeHelp(bin).toFixed(0)} ms of 11 (the bar is ${helpBudgetMillis} ms)`)
}

try {
  const files = pack()
  const tools = installTools()
  tryAlone(files, tools)
  await tryTogether(files, tools)
} finally {
  rmSync(home, { recursive: true, force: true })
}
