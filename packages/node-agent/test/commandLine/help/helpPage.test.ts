import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { Console, Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { assert, expect, it } from "vitest"

import { commandLine } from "../../../src/commandLine/commandLine.ts"
import { specAt } from "../../../src/commandLine/help/commandSpecs.ts"
import { helpPage, helpText } from "../../../src/commandLine/help/helpPage.ts"
import { withHelp } from "../../../src/compose.ts"
import { coterie } from "../../../src/main.ts"
import { callProgram } from "../../cli/callProgram.ts"
import { pathsOf } from "../../cli/help/pathsOf.ts"

const backup = Command.make("backup", { keep: Flag.Int("keep") }, () => Effect.void).pipe(
  withHelp({ description: "Back up", uses: ["json"], examples: { "coterie backup --keep 3": "Keep three" } })
)
const keeper = commandLine([{ name: "backups", commands: [backup] }], { name: "keeper" })

/** Parses with the real parser, and runs nothing. */
const parse = (root, line) =>
  callProgram(
    line,
    Command.withHandler(root, () => Console.log("parsed"))
  )

it.each([coterie, keeper])("every command of $name has examples that parse", async (root) => {
  expect((await parse(root, "events --since soon")).code).toBe(2)
  for (const path of pathsOf(root)) {
    const { examples } = helpPage(root, path)
    assert.isNotEmpty(examples, path.join(" "))
    for (const { command } of examples) {
      expect(command).toContain(path.join(" "))
      const [, line] = /^(?:source <\()?\w+ (.*?)(?: > \S+|\))?$/.exec(command) ?? []
      assert.deepStrictEqual(await parse(root, line), { code: 0, out: "parsed", err: "" }, command)
    }
  }
})

it("every help fits 100 columns, and has none of the parser's words", () => {
  const lines = pathsOf(coterie).flatMap((path) => helpText(coterie, path).split("\n"))
  expect(lines.filter((line) => line.length > 100)).toEqual([])
  expect(lines.filter((line) => /\b(string|integer|choices?)\b|<[a-z]|\bVALUE\b(?<!=VALUE)/.test(line))).toEqual([])
})

it("lists only the common flags that a command uses, but accepts them all", async () => {
  expect(helpText(coterie, ["coterie"])).not.toContain("--token-file")
  expect(helpText(coterie, ["coterie", "check"])).not.toMatch(/--endpoint\b|--reason|--token-file/)
  expect(helpText(coterie, ["coterie", "drain"])).toMatch(/--endpoint[^]*--reason TEXT/)
  const all = "--endpoint a:1 --json --timeout 1s --no-color --reason r --token-file t --ca-file c"
  for (const line of [`check a:1 ${all}`, `${all} explain`]) expect((await parse(coterie, line)).code).toBe(0)
})

it("help and version are commands too, also in a custom agent", async () => {
  expect(await callProgram("help")).toEqual(await callProgram("--help"))
  expect(await callProgram("help config check")).toEqual(await callProgram("config check -h"))
  expect(await callProgram("version")).toEqual(await callProgram("--version"))
  expect(await callProgram("help nosuch")).toMatchObject({ code: 2, out: "" })
  expect((await callProgram("help backup", keeper)).out).toContain(
    "USAGE\n  keeper backup --keep N [flags]\n\nEXAMPLES\n  # Keep three\n  keeper backup --keep 3"
  )
})

it("a custom agent keeps its own command called version", async () => {
  const own = Command.make("version", {}, () => Console.log("mine"))
  expect((await callProgram("version", commandLine([{ name: "own", commands: [own] }]))).out).toBe("mine")
})

it("a message that advises a command line names only flags which that command has", () => {
  const packages = join(import.meta.dirname, "../../../..")
  const paths = pathsOf(coterie).toSorted((a, b) => b.length - a.length)
  const advised = globSync("*/src/**/*.ts", { cwd: packages }).flatMap(
    (file) =>
      readFileSync(join(packages, file), "utf8").match(
        /coterie [a-z-]+(?: (?:[a-z]+\b(?= -)|[A-Z]+\b|\$\{[^}]*\}|-[a-z-]*[a-z]))*/g
      ) ?? []
  )
  expect(advised).toContain("coterie restart --cancel")
  const wrong = advised.filter((line) => {
    const path = paths.find((words) => `${line} `.startsWith(`${words.join(" ")} `)) ?? []
    const known = new Set(specAt(coterie, path).flags.flatMap(({ aliases, name }) => [name].concat(aliases)))
    return [...line.matchAll(/ --?([a-z-]+)/g)].some(([, flag]) => !known.has(flag))
  })
  expect(wrong).toEqual([])
})

it.each(["version", "--version"])("a custom agent prints its own version for %s", async (line) => {
  const { out } = await callProgram(line, commandLine([], { name: "keeper", version: "7.0.1" }))
  expect(out).toBe("keeper v7.0.1")
})
