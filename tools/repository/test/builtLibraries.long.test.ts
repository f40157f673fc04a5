/**
 * The packages as the build emits them, without the program `coterie`, installed in a folder of their own. Modules are
 * counted, because time depends on the machine.
 */
import { copyFileSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { SourceMap } from "node:module"
import { dirname, join, resolve } from "node:path"

import { afterAll, assert, beforeAll, it } from "vitest"

import { emitLibrary } from "../src/emitLibrary.ts"
import { entryPoints } from "../src/publicExports.ts"
import { read, root } from "../src/Sources.ts"
import { run } from "../src/UserFolder.ts"
import { listModules } from "../src/withDaemon.ts"

const libraries = ["membership", "election", "locality", "rebalancer"]
const packages = [...libraries, "node-agent"]
const entries = libraries.flatMap((name) => Array.from(entryPoints(`packages/${name}`)))
const paths = entries.map(([path]) => path)

// Inside the repository, where the libraries find their dependencies.
mkdirSync(join(root, ".cache"), { recursive: true })
const folder = mkdtempSync(join(root, ".cache/built-"))

beforeAll(async () => {
  for (const name of packages) {
    const installed = join(folder, "node_modules/@coterie", name)
    await emitLibrary(`packages/${name}`, join(installed, "dist"))
    copyFileSync(join(root, "packages", name, "package.json"), join(installed, "package.json"))
  }
})
afterAll(() => rmSync(folder, { recursive: true }))

const printedBy = (program, flags = []) =>
  run(process.execPath, [...flags, "--input-type=module", "-e", program], folder).stdout

const builtFiles = (pattern) =>
  globSync(`node_modules/@coterie/*/dist/**/${pattern}`, { cwd: folder }).map((file) => join(folder, file))

const filesWith = (name, text) =>
  builtFiles("*.js").filter((file) => file.includes(`/@coterie/${name}/`) && readFileSync(file, "utf8").includes(text))

it.each([
  ["@coterie/membership/joinCluster", 250],
  ["@coterie/election/lead", 220],
  ["@coterie/election/jobs", 220],
  ["@coterie/rebalancer/runShards", 290],
  ["@coterie/locality/openReads", 200]
])("%s loads at most %i modules", (path, most) => {
  const files = printedBy(`import "${path}"`, listModules).match(/^file:.*/gm)
  assert.include(files[0], "/.cache/built-")
  assert.isAtMost(files.length, most)
})

it("lead, runShards, openReads and all that they import on demand load no barrel, no driver, and not Node's undici", () => {
  const light = paths.filter((path) =>
    /\/(lead|jobs|runShards|openReads|store|fence)\b|engine\/(etcd|rqlite)/.test(path)
  )
  const onDemand = builtFiles("{bootstrap,serveShards}*.js")
  assert.isAbove(onDemand.length, 2)
  const loaded = printedBy(
    `for (const path of ${JSON.stringify([...light, ...onDemand])}) await import(path)
     console.log(process.moduleLoadList.join("\\n"))`,
    listModules
  )
  assert.isNull(loaded.match(/.*((effect|@coterie).*\/index\.js$|undici\/|@nats-io|ioredis).*/gm))
})

it("a core loads nothing of Effect", () => {
  const cores = paths.filter((path) => path.includes("/core/"))
  assert.notInclude(printedBy(cores.map((path) => `import "${path}"`).join("\n"), listModules), "/effect/")
})

const listExports = (module) => `for (const [path, source] of ${JSON.stringify(entries)})
    if (!path.endsWith("plannerWorker")) console.log(path, ${module}.join())`

it("every path exports the values of its source", () => {
  const ofSource = "Object.keys(await import(`./${source}`))"
  const fromSources = run(
    process.execPath,
    ["--conditions=@coterie/source", "--input-type=module", "-e", listExports(ofSource)],
    root
  )
  assert.strictEqual(printedBy(listExports("Object.keys(await import(path))")), fromSources.stdout)
})

it("no source is in two files, so each service has one identity", () => {
  const sources = builtFiles("*.js.map").flatMap((map) =>
    JSON.parse(readFileSync(map, "utf8")).sources.map((source) => resolve(dirname(map), source))
  )
  assert.include(sources, join(root, "packages/election/src/Election.ts"))
  assert.strictEqual(new Set(sources).size, sources.length)
})

const lineIn = (text) => text.split("\n").findIndex((line) => line.includes("const joinElection ="))

it("a source map leads to the right line below rewritten imports", () => {
  const built = join(folder, "node_modules/@coterie/election/dist/lead.js")
  const map = new SourceMap(JSON.parse(readFileSync(`${built}.map`, "utf8")))
  assert.include(map.findEntry(lineIn(readFileSync(built, "utf8")), 6), {
    originalLine: lineIn(read("packages/election/src/lead.ts"))
  })
})

it("the code that starts the planner's thread lies beside its worker", () => {
  const starting = filesWith("rebalancer", "new Worker(")
  assert.deepStrictEqual(starting.map(dirname), builtFiles("plannerWorker.js").map(dirname))
})

it("compose loads no feature, no barrel and no library but Effect, and at most 110 modules besides Effect's", () => {
  const loaded = printedBy(
    `import "@coterie/node-agent/compose"; console.log(process.moduleLoadList.join("\\n"))`,
    listModules
  )
  const files = loaded.match(/^file:.*\/node_modules\/(?!effect\/).*/gm)
  const features = filesWith("node-agent", "// src/features/")
  assert.isNotEmpty(features)
  assert.deepStrictEqual(
    features.filter((file) => loaded.includes(file)),
    []
  )
  assert.isNull(loaded.match(/.*((effect|@coterie).*\/index\.js$|undici|NodeHttp).*/gm))
  assert.deepStrictEqual(
    files.filter((url) => !/\/(@coterie\/(membership|election|node-agent)|@effect)\//.test(url)),
    []
  )
  assert.isAtMost(files.length, 110)
})

it.each(["watchdog", "forwarderProcess", "engineProcess"])("the code that starts %s lies beside it", (script) => {
  assert.lengthOf(builtFiles(`${script}.js`), 1)
  assert.deepStrictEqual(
    filesWith("node-agent", `\`${script}\${`).map(dirname),
    builtFiles(`${script}.js`).map(dirname)
  )
})

it("the library that signs certificates gets its polyfill", () => {
  const [file] = filesWith("node-agent", '"@peculiar/x509"')
  assert.strictEqual(printedBy(`await import(${JSON.stringify(file)}); console.log("loaded")`), "loaded\n")
})

it.each(packages)("a type check of %s writes no JavaScript over the build's", (name) => {
  assert.isTrue(JSON.parse(read(`packages/${name}/tsconfig.src.json`)).compilerOptions.emitDeclarationOnly)
})
