/**
 * Types the tutorial's commands into a shell, on a loopback address of its own, and compares the output with what the
 * page shows.
 */
import { spawn } from "node:child_process"
import { randomInt } from "node:crypto"
import { globSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"

import { locate, requireEngine, requireVersions } from "@coterie/tools-engines"
import { assert, describe, it, onTestFinished } from "@effect/vitest"

import { eventually } from "./AgentProcess.ts"
import { program } from "./program.ts"

const page = readFileSync(new URL("../../../../docs/operators/tutorial.md", import.meta.url), "utf8")

/** Verdicts, codes, remedies, members and turns. Timings and the leader differ from run to run. */
const decisive =
  /^etcd at \S+ \w+|\[\w+\.\w+\]$|^ {2}start n3|^n\d +http\S+ +\w+|^not ok to stop n2|^\[\d\/3\]|running sh .*|now leads the cluster|^restarted|\bOK$/gm

const missing = (shown: string, output: string) => {
  const found = new Set(output.match(decisive))
  return (shown.match(decisive) ?? assert.fail(`nothing to compare in:\n${shown}`)).filter((part) => !found.has(part))
}

const killIfAlive = (pid: number) => {
  try {
    process.kill(pid, "SIGKILL")
  } catch {
    // It has ended by itself.
  }
}

/** A shell in which `coterie`, `etcd` and `etcdctl` are the programs under test. */
const openTerminal = (etcd: string) => {
  const home = mkdtempSync(join(tmpdir(), "coterie-tutorial-"))
  writeFileSync(join(home, "coterie"), `#!/bin/sh\nexec "${process.execPath}" "${program}" "$@"\n`, {
    mode: 0o755
  })
  symlinkSync(etcd, join(home, "etcd"))
  symlinkSync(locate("etcdctl") ?? "", join(home, "etcdctl"))
  const env = { HOME: home, TMPDIR: home, PATH: `${home}:${process.env["PATH"]}` }
  const shell = spawn("bash", { cwd: home, env, detached: true })
  const pids = () => globSync(join(home, "*/*.pid")).map((file) => Number(readFileSync(file, "utf8")))
  onTestFinished(() => {
    for (const pid of [-(shell.pid ?? assert.fail("no shell")), ...pids().filter(Boolean)]) killIfAlive(pid)
    rmSync(home, { recursive: true, force: true, maxRetries: 5 })
  })
  const lines = createInterface({ input: shell.stdout })[Symbol.asyncIterator]()
  const type = async (commands: string) => {
    shell.stdin.write(`{\n${commands}} < /dev/null 2>&1; echo END\n`)
    let output = ""
    for (let line = await lines.next(); line.done !== true && line.value !== "END"; line = await lines.next())
      output += `${line.value}\n`
    return output
  }
  return { home, type }
}

const hasEtcdctl = requireEngine("etcdctl", "the tutorial").available

for (const { available, name, program: etcd = "" } of requireVersions("etcd", "the tutorial"))
  describe.skipIf(!available || !hasEtcdctl)(`the tutorial on ${name}`, () => {
    it("works as typed, also with a step repeated, and leaves no member and no file behind", async () => {
      const host = `127.${randomInt(100, 200)}.${randomInt(256)}.${randomInt(1, 255)}`
      const steps = [...page.replaceAll("127.0.0.1", host).matchAll(/^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?/gms)]
      // Readers paste a step twice. Starting the members again must not lose track of those that run.
      steps.unshift(...steps.slice(0, 2))
      const { home, type } = openTerminal(etcd)
      for (const [, commands = "", shown] of steps) {
        if (shown === undefined) {
          assert.strictEqual(await type(commands), "", commands)
          continue
        }
        // The page tells its reader to wait a few seconds before each check.
        const output = await eventually(
          () => type(commands),
          (text) => !commands.startsWith("coterie check") || missing(shown, text).length === 0
        )
        assert.deepStrictEqual(missing(shown, output), [], output)
      }
      assert.deepStrictEqual(globSync(join(home, "coterie-tutorial")), [])
      const answers = (port: number) => fetch(`http://${host}:${port}/version`).then(Boolean, () => false)
      await eventually(
        () => Promise.all([23_791, 23_792, 23_793].map(answers)),
        (answered) => !answered.includes(true)
      )
    })
  })
