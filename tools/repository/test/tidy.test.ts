/** House rules that the linter cannot say. */
import { posix } from "node:path"

import { assert, describe, it } from "vitest"

import { services, undocumentedExports } from "../src/Exports.ts"
import { importsOf } from "../src/importCircles.ts"
import { publicExports } from "../src/publicExports.ts"
import { read, repositoryFiles } from "../src/Sources.ts"

const files = repositoryFiles()
const sources = files.filter((path) => /^packages\/[^/]+\/src\/.*\.ts$/.test(path))
const texts = files.filter(
  (path) => /\.(ts|md|json|ya?ml|txt|mod)$|(^|\/)\.?[\w-]+$/.test(path) && path !== "package-lock.json"
)

const packageOf = (path: string): string => path.split("/").slice(0, 2).join("/")

describe("repository", () => {
  it("names no file after what it is not", () => {
    const vague = /(^|\/)(utils?|helpers?|common|misc|types|constants|interfaces?)\.ts$/
    assert.deepStrictEqual(
      files.filter((path) => vague.test(path)),
      []
    )
  })

  it("lets only a user's work attract the lead", () => {
    const runsUsersWork = /\/(testing|lead|jobs|leadership|runtime\/election|strategies)\//
    const unmarked = sources.filter((path) => {
      const code = read(path).replaceAll(/^\s*(\/\/|\/?\*).*$/gm, "")
      const uses = code.match(/\.whileLead(er|ing)\(|\b(campaign|leaderTask)\(/g) ?? []
      return !runsUsersWork.test(path) && uses.length > (code.match(/\bonAnyLeader[(,]/g) ?? []).length
    })
    assert.deepStrictEqual(unmarked, [])
  })

  it("documents every public export", () => {
    const missing = Object.entries(Object.groupBy(sources, packageOf)).flatMap(([folder, paths]) => {
      const names = new Set(publicExports(folder).map((line) => line.split(" ")[1]))
      return paths.flatMap((path) =>
        undocumentedExports(read(path))
          .filter(({ name }) => names.has(name))
          .map(({ line, name }) => `${path}:${line} ${name}`)
      )
    })
    assert.deepStrictEqual(missing, [])
  })

  it("says what a module is for above its imports, where sorting them cannot carry it away", () => {
    const code = files.filter((path) => /^(packages|tools)\/[^/]+\/src\/.*\.ts$/.test(path))
    assert.deepStrictEqual(
      code.filter((path) => /^import [^]*?\n\/\*\*[^]*?\*\/\nimport /.test(read(path))),
      []
    )
  })

  it("lets a core import only types from a file that is no core", () => {
    const impure = sources
      .filter((path) => path.includes("/core/"))
      .flatMap((path) =>
        Array.from(read(path).matchAll(/^(?:import|export) \{[^}]*\} from "(\.[^"]+)"/gm))
          .map(([, target = ""]) => posix.join(posix.dirname(path), target))
          .filter((target) => !target.includes("/core/"))
          .map((target) => `${path} imports ${target}`)
      )
    assert.deepStrictEqual(impure, [])
  })

  it("lets each directory of the planner import only those of earlier phases", () => {
    const phases = "model loads repair balance runs schedule explain leaders".split(" ")
    const wrong = phases.flatMap((phase, index) =>
      sources
        .filter((path) => path.includes(`/planner/core/${phase}/`))
        .flatMap((path) =>
          Array.from(read(path).matchAll(/from "\.\.\/(\w+)/g), ([, target]) => target)
            .filter((target) => !phases.slice(0, index).includes(target))
            .map((target) => `${path} imports ${target}`)
        )
    )
    assert.deepStrictEqual(wrong, [])
  })

  it("lets each directory of shards import only those below it", () => {
    const root = "packages/rebalancer/src/shards/"
    const floors = "core model calls streams coordinator host standbys node stored kinds promises api run memory".split(
      " "
    )
    const floorOf = (path: string) => floors.findIndex((name) => path.startsWith(`${root}${name}/`))
    const wrong = sources
      .filter((path) => path.startsWith(root))
      .flatMap((path) =>
        floorOf(path) < 0
          ? [`${path} is in none of the directories`]
          : importsOf(path, read(path))
              .filter((target) => floorOf(target) > floorOf(path))
              .map((target) => `${path} imports ${target}`)
      )
    assert.deepStrictEqual(wrong, [])
  })

  it("names a kind of engine only in that engine's folder of the agent", () => {
    // A `feature.ts` lists its engines, only one engine has slots, `compat` has the typed client, and a stored operation has a field that is named after one.
    const exempt =
      /\/src\/(engines\/(?!core\/|groups\/)\w+\/|compat\/|features\/slots\/|features\/\w+\/feature\.ts|features\/drain\/intents\/Operation\.ts)/
    const kinds = sources.flatMap(
      (path) => /^packages\/node-agent\/src\/engines\/(\w+)\/engine\.ts$/.exec(path)?.[1] ?? []
    )
    const naming = new RegExp(`"(${kinds.join("|")})"|/engines/(${kinds.join("|")})/`)
    const wrong = sources
      .filter((path) => path.startsWith("packages/node-agent/") && !exempt.test(path))
      .filter((path) => naming.test(read(path).replaceAll(/\/\*\*[^]*?\*\//g, "")))
    assert.includeMembers(kinds, ["rqlite", "valkey"])
    assert.deepStrictEqual(wrong, [])
  })

  it("reads no finding's sentences, but its code and fields", () => {
    // A step that was `sent` has a summary too, and is no finding.
    const sentence = String.raw`(?<!\bsent\??\.)\b(?:summary|remedy)`
    const reads = new RegExp(
      [
        String.raw`${sentence}\??\.(?:includes|startsWith|endsWith|replace|replaceAll|match|split|slice|indexOf)\(`,
        String.raw`\.(?:test|exec)\([\w.]*${sentence}\)`,
        String.raw`${sentence} [!=]== (?!undefined|")`,
        String.raw`groupBy\([^\n]*=> [\w.]*${sentence}\)`
      ].join("|")
    )
    const ofFindings = sources.filter((path) => /\b(Finding|findings)\b|\/rules\//.test(path + read(path)))
    assert.deepStrictEqual(
      ofFindings.filter((path) => reads.test(read(path))),
      []
    )
  })

  it("exports by name only, from one index.ts per package and testing folder", () => {
    const stars = sources.filter((path) => /^export \*/m.test(read(path)))
    const barrels = sources.filter((path) => path.endsWith("/index.ts") && !/\/src\/(testing\/)?index\.ts$/.test(path))
    assert.deepStrictEqual([...stars, ...barrels], [])
  })

  it("has one contract suite for every port with several layers", () => {
    const code = sources.map(read)
    const missing = sources.flatMap((path) =>
      services(read(path)).flatMap(({ name }) => {
        const makesLayer = new RegExp(`Layer\\.(effect|succeed|sync|scoped)\\(\\s*${name}\\b|\\b${name}\\.of\\(`)
        // Another package may have a service of the same name.
        const others = sources.filter((one, index) => one !== path && code[index].includes(`class ${name} extends`))
        const isOthers = (one) => others.some((other) => packageOf(other) === packageOf(one))
        const layered = sources.filter((one, index) => makesLayer.test(code[index]) && !isOthers(one))
        const contract = `${packageOf(path)}/src/testing/${name.charAt(0).toLowerCase()}${name.slice(1)}Contract.ts`
        return layered.length < 2 || files.includes(contract)
          ? []
          : [`${name} has layers in ${layered.join(", ")} and no ${contract}`]
      })
    )
    assert.deepStrictEqual(missing, [])
  })

  it("asks for no engine in a test that only computes, as CI runs some while it installs the engines", () => {
    const units = files.filter(
      (path) => /(?<!\.e2e|\.nightly)\.test\.ts$/.test(path) && !path.startsWith("tools/engines/")
    )
    assert.deepStrictEqual(
      units.filter((path) => /\brequire(Engine|Versions|Capability|Kubernetes|Psycopg)\(/.test(read(path))),
      []
    )
  })

  it("leaves no placeholder in a document", () => {
    const found = files
      .filter((path) => path.endsWith(".md"))
      .flatMap((path) =>
        read(path)
          .split("\n")
          .filter((line) => /^[A-Z]+(_[A-Z]+)+$/.test(line))
          .map((line) => `${path}: ${line}`)
      )
    assert.deepStrictEqual(found, [])
  })

  it("names no machine's paths and no package registry", () => {
    const forbidden = /\/(root|work|home\/\w+)\/|registry\.(npmjs|yarnpkg)|proxy\.golang|deb\.debian|crates\.io/
    const found = texts.flatMap((path) =>
      read(path)
        .split("\n")
        .flatMap((line, index) =>
          forbidden.test(line) && !path.endsWith("tidy.test.ts") ? [`${path}:${index + 1} ${line.trim()}`] : []
        )
    )
    assert.deepStrictEqual(found, [])
  })
})
