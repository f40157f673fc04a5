/** Types the commands of the platform's guide into a workstation's shell. Each machine has namespaces and a systemd of its own. */
import { spawn } from "node:child_process"
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"

import { locate, locateOther, requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, it, onTestFinished } from "@effect/vitest"

import { eventually } from "../AgentProcess.ts"
import { builtExecutable } from "../executable/builtExecutable.ts"
import { lifetimeNow } from "../lifetime.ts"
import { connectMachines } from "../Machines.ts"
import { bootSystemd } from "./Systemd.ts"

const repository = join(import.meta.dirname, "../../../../..")
const sections = ["platform", "machines", "recover"]
  .flatMap((page) => readFileSync(join(repository, `docs/operators/${page}.md`), "utf8").split(/^## /m))
  .filter((text) => /^```sh$/m.test(text))
  .map((text) => ({ title: text.split("\n")[0], text }))

const suite = "the guide to a platform"
const gates = [
  requireCapability("network-namespaces", suite),
  ...["systemd", "etcd", "etcdctl", "etcdutl"].map((engine) => requireEngine(engine, suite))
]

/** The machines that lose their power before a section begins. */
const losses = { "Replace a dead machine": [2], "Recover from a lost quorum": [3, 4] }

/** After this section, the group has none of its former addresses. */
const moves = "Move replicas while a client writes"

/** Every section that has commands, in the order in which they run. */
const order = [
  "Start the agents",
  "Create a tenant",
  "Switch authentication on",
  "Add a machine",
  moves,
  "Back up and restore",
  ...Object.keys(losses)
]

/** The page tells its reader to repeat these, or to wait first. */
const mayRepeat = /^coterie (replicas|replace|group show|recover-quorum)\b/

/** Loads, and the number of writes, differ from run to run. */
const steady = (text) =>
  text
    .replaceAll(/( +(\d+%|-))+$|^ *\d+ (?=OK)/gm, "")
    .replaceAll(/ +/g, " ")
    .split("\n")

const missing = (shown, output) => steady(shown).filter((line) => !steady(output).includes(line))

/** An empty machine with the programs that the page asks for. */
const bootMachine = (machine, executable) =>
  bootSystemd(
    { "etc/passwd": "root:x:0:0::/:/bin/sh\n", "etc/group": "root:x:0:\n", "etc/login.defs": "" },
    (root) => {
      mkdirSync(join(root, "etc/systemd"))
      symlinkSync("/run/test/units", join(root, "etc/systemd/system"))
      const programs = { coterie: executable, etcd: locateOther("etcd"), etcdutl: locate("etcdutl") }
      for (const [name, path] of Object.entries(programs))
        cpSync(path, join(root, "bin", name), { dereference: true })
    },
    machine
  )

/** `ssh` and `scp` enter a machine's namespaces, as no sshd runs there. */
const standIns = {
  ssh: 'pid=$(cat "$HOME/${1#*@}"); shift; exec env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin nsenter --target "$pid" --all sh -c "$*"',
  scp: `[ "$1" != -r ] || shift
tar -c "$1" | ssh "\${2%:*}" "cd \\$(mktemp -d) && tar -x && mv $1 \${2#*:}"`
}

const openWorkstation = ({ within: [program, ...words] }, executable, machines) => {
  const home = mkdtempSync(join(tmpdir(), "coterie-guide-"))
  const directory = join(home, "platform")
  cpSync(join(repository, "deploy/systemd/coterie.service"), join(directory, "coterie.service"))
  symlinkSync(executable, join(home, "coterie"))
  symlinkSync(locate("etcdctl"), join(home, "etcdctl"))
  for (const [name, script] of Object.entries(standIns))
    writeFileSync(join(home, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  for (const { address, pid } of machines) writeFileSync(join(home, address), pid)
  const env = { HOME: home, TMPDIR: home, PATH: `${home}:${process.env["PATH"]}` }
  const shell = spawn(program, [...words, "bash"], { cwd: directory, env, detached: true })
  onTestFinished(() => {
    process.kill(-Number(shell.pid), "SIGKILL")
    rmSync(home, { recursive: true, force: true, maxRetries: 5 })
  })
  shell.stdin.write("trap 'echo \"FAILED: $BASH_COMMAND\"' ERR\n")
  const lines = createInterface({ input: shell.stdout })[Symbol.asyncIterator]()
  return async (commands) => {
    shell.stdin.write(`{\n${commands}\n} < /dev/null 2>&1; echo END\n`)
    let output = ""
    for (let line = await lines.next(); line.done !== true && line.value !== "END"; line = await lines.next())
      output += `${line.value}\n`
    process.stdout.write(`$ ${commands}${output}`)
    return output
  }
}

it.skipIf(gates.some(({ available }) => !available))(
  "the guide to a platform works as typed, from empty machines to the last of three",
  async () => {
    const executable = await builtExecutable()
    const places = connectMachines(5, lifetimeNow(), "10.0.0")
    const machines = await Promise.all(
      places.slice(0, 4).map(async (place) => Object.assign({}, place, await bootMachine(place, executable)))
    )
    const type = openWorkstation(places[4], executable, machines)
    assert.sameMembers(
      sections.map(({ title }) => title),
      order
    )
    // A node that is slow to report is left out.
    const endpoints = () =>
      eventually(
        async () => (await type("coterie group endpoints acme\n")).trim().split(","),
        (urls) => urls.length === 3
      )

    for (const title of order) {
      const { text } = sections.find((section) => section.title === title)
      for (const number of losses[title] ?? []) await machines[number - 1].powerOff()
      const before = title === moves ? await endpoints() : undefined
      for (const [, commands, shown = ""] of text.matchAll(
        /^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?/gms
      )) {
        const works = (output) => !output.includes("FAILED: ") && missing(shown, output).length === 0
        const output = await eventually(
          () => type(commands),
          (printed) => works(printed) || !mayRepeat.test(commands)
        )
        assert.isTrue(works(output), `${commands}${output}`)
      }
      if (before !== undefined) assert.strictEqual(new Set([...before, ...(await endpoints())]).size, 6)
    }

    // The page allows for a write that is in flight at each of the three moves.
    const writes = (await type("grep -E '^(OK|Error)' writes.log")).trim().split("\n")
    assert.isAtMost(writes.filter((line) => line !== "OK").length, 3, writes.join("\n"))
    assert.isAtLeast(writes.filter((line) => line === "OK").length, 6)
  },
  600_000
)
