/** The machines and the workstation of the platform's guides. Each machine has namespaces and a systemd of its own. */
import { spawn } from "node:child_process"
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"

import { locate, locateOther } from "@coterie/tools-engines"
import { onTestFinished } from "@effect/vitest"

import { builtExecutable } from "../executable/builtExecutable.ts"
import { lifetimeNow } from "../lifetime.ts"
import { connectMachines } from "../Machines.ts"
import { bootSystemd } from "./Systemd.ts"

const repository = join(import.meta.dirname, "../../../../..")

/** The sections of these pages that have commands. */
export const sectionsOf = (...pages) =>
  pages
    .flatMap((page) => readFileSync(join(repository, `docs/operators/${page}.md`), "utf8").split(/^## /m))
    .filter((text) => /^```sh$/m.test(text))
    .map((text) => ({ title: text.split("\n")[0], text }))

/** An empty machine with the programs that the page asks for. */
const bootMachine = (machine, programs) =>
  bootSystemd(
    { "etc/passwd": "root:x:0:0::/:/bin/sh\n", "etc/group": "root:x:0:\n", "etc/login.defs": "" },
    (root) => {
      mkdirSync(join(root, "etc/systemd"))
      symlinkSync("/run/test/units", join(root, "etc/systemd/system"))
      for (const [name, path] of Object.entries(programs)) cpSync(path, join(root, "bin", name), { dereference: true })
    },
    machine
  )

/** `ssh` and `scp` enter a machine's namespaces, as no sshd runs there. */
const standIns = {
  ssh: 'pid=$(cat "$HOME/${1#*@}"); shift; exec env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin nsenter --target "$pid" --all sh -c "$*"',
  scp: `[ "$1" != -r ] || shift
for to; do :; done
for from; do
  [ "$from" = "$to" ] || tar -c "$from" | ssh "\${to%:*}" "cd \\$(mktemp -d) && tar -x && cp -r $from \${to#*:}" || exit
done`
}

const openWorkstation = ({ within: [program, ...words] }, executable, machines) => {
  const home = mkdtempSync(join(tmpdir(), "coterie-guide-"))
  const directory = join(home, "platform")
  mkdirSync(directory)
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
  const type = async (commands) => {
    shell.stdin.write(`{\n${commands}\n} < /dev/null 2>&1; echo END\n`)
    let output = ""
    for (let line = await lines.next(); line.done !== true && line.value !== "END"; line = await lines.next())
      output += `${line.value}\n`
    process.stdout.write(`$ ${commands}${output}`)
    return output
  }
  return { directory, type }
}

/** `type` runs commands in the workstation's shell, in `directory`, and returns their output. */
export const openSite = async (engine, count) => {
  const executable = await builtExecutable()
  const programs = {
    coterie: executable,
    ...(engine === "etcd" ? { etcd: locateOther("etcd"), etcdutl: locate("etcdutl") } : { rqlited: locate("rqlite") })
  }
  const places = connectMachines(count + 1, lifetimeNow(), "10.0.0")
  const machines = await Promise.all(
    places.slice(0, count).map(async (place) => Object.assign({}, place, await bootMachine(place, programs)))
  )
  return { machines, ...openWorkstation(places[count], executable, machines) }
}
