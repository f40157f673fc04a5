/**
 * `npm run engines:install`: installs the engines that are missing and says, one line each, what it did. Runs on a bare
 * clone: only `node:` modules are imported, here and in what this imports. With `COTERIE_TIER`, whatever stays missing
 * is a failure. `--runtimes` adds the programs that only that part of the nightly run needs.
 */
import { dirname } from "node:path"

import { type EngineName, engineNames, engines } from "./Engine.ts"
import { installCondaPackages } from "./install/condaPackages.ts"
import { installDebianPackages } from "./install/debianPackages.ts"
import { buildGoTools, goToolsAreCurrent } from "./install/goTools.ts"
import { type Findings, type Found, planInstall, type Step } from "./install/planInstall.ts"
import { runProgram } from "./install/runProgram.ts"
import { cacheFolder, locate, locateCommand, locateOther, version } from "./locate.ts"
import { locatePython, pythonPath } from "./locatePython.ts"

const inspectEngine = (engine: EngineName, path: string | undefined): Found => {
  const stated = version(engine, path)
  const { conda } = engines[engine]
  const isCurrent = conda === undefined ? goToolsAreCurrent() : stated === conda.version
  return {
    ...(path === undefined ? {} : { path, stale: dirname(path) === cacheFolder && !isCurrent }),
    ...(stated === undefined ? {} : { version: stated })
  }
}

const pythonModules: Readonly<Record<string, string>> = {
  pip: "pip",
  psycopg: "psycopg",
  pyrqlite: "pyrqlite",
  "redis-py": "redis"
}

const inspectProgram = (...names: ReadonlyArray<string>): Found => {
  const path = names
    .map((name) => {
      const module = pythonModules[name]
      return module === undefined ? locateCommand(name) : locatePython(module)
    })
    .find((found) => found !== undefined)
  return path === undefined ? {} : { path }
}

const inspect = (): Findings => ({
  engines: Object.fromEntries(
    engineNames.map((engine) => [engine, inspectEngine(engine, locate(engine))])
  ) as Findings["engines"],
  others: Object.fromEntries(
    engineNames.flatMap((engine) => {
      const { otherBinary } = engines[engine]
      return otherBinary === undefined ? [] : [[otherBinary, inspectEngine(engine, locateOther(engine))]]
    })
  ),
  ip: inspectProgram("ip"),
  ethtool: inspectProgram("ethtool"),
  psycopg: inspectProgram("psycopg"),
  redisPy: inspectProgram("redis-py"),
  pyrqlite: inspectProgram("pyrqlite"),
  pip: inspectProgram("pip"),
  cc: inspectProgram("cc", "gcc"),
  go: inspectProgram("go"),
  micromamba: inspectProgram("micromamba")
})

const say = (item: string, text: string): void => console.log(`${item.padEnd(25)}${text}`)

/** Does the work of one kind of step; a failure is told at each of the items it concerns. */
const perform = async (items: ReadonlyArray<string>, what: string, work: () => Promise<void>): Promise<boolean> => {
  if (items.length === 0) return true
  console.log(`${what}: ${items.join(", ")} ...`)
  try {
    await work()
    return true
  } catch (cause) {
    console.error(cause instanceof Error ? cause.message : String(cause))
    return false
  }
}

const report = (step: Step): boolean => {
  if (step.kind === "unavailable") {
    say(step.item, `MISSING: ${step.advice}`)
    return false
  }
  const engine = engineNames.find((name) => [engines[name].binary, engines[name].otherBinary].includes(step.item))
  const path =
    engine === undefined
      ? inspectProgram(step.item).path
      : engines[engine].binary === step.item
        ? locate(engine)
        : locateOther(engine)
  if (path === undefined) {
    say(step.item, "MISSING: the installation above failed")
    return false
  }
  const did = {
    present: "present",
    debian: "installed (Debian package)",
    go: "built (Go module)",
    pip: "installed (pip)",
    conda: "installed (conda-forge)"
  }[step.kind]
  say(step.item, `${did}${engine === undefined ? "" : ` ${version(engine, path) ?? "unknown version"}`} ${path}`)
  return true
}

const machine = { apt: locateCommand("apt-get") !== undefined, root: process.getuid?.() === 0 }
const steps = planInstall(inspect(), machine)
const packages = steps.flatMap((step) => (step.kind === "debian" ? step.packages : []))
const builds = steps.flatMap((step) => (step.kind === "go" ? [step.item] : []))
const fetches = steps.flatMap((step) => (step.kind === "conda" ? [step.engine] : []))
const modules = steps.flatMap((step) => (step.kind === "pip" ? [step.item] : []))
const installing = perform(packages, "installing Debian packages", () => installDebianPackages(packages))
const needsCompiler = steps.some(({ item, kind }) => item === "cc" && kind === "debian")
const outcomes = await Promise.all([
  installing,
  perform(builds, "building Go modules, which takes minutes the first time", async () => {
    if (needsCompiler) await installing
    await buildGoTools(locateCommand("go") ?? "go")
  }),
  perform(modules, "installing Python modules", async () => {
    await installing
    await runProgram([
      locatePython("pip") ?? "python3",
      "-m",
      "pip",
      "install",
      "--target",
      pythonPath,
      "pyrqlite==2.2.3"
    ])
  }),
  perform(fetches, "installing from conda-forge", () =>
    installCondaPackages(locateCommand("micromamba") ?? "micromamba", fetches)
  )
])
const forRuntimes = process.argv.includes("--runtimes") ? ["buildah", "debootstrap", "wine"] : []
const lacking = forRuntimes.filter((name) => locateCommand(name) === undefined)
outcomes.push(await perform(lacking, "installing Debian packages", () => installDebianPackages(lacking)))
const complete = steps.map(report).every(Boolean)
const required = (process.env["COTERIE_TIER"] ?? "") !== ""
process.exitCode = outcomes.every(Boolean) && (complete || !required) ? 0 : 1
