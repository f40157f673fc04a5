/** `npm run platform`: runs the nodes of platform.ts on this machine, each as a process group, and lets you add and kill them. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import fs from "node:fs"
import { tmpdir } from "node:os"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"

import { configOf, createTenant } from "./platform.ts"

const help = `  add                 start another node
  kill n2, start n2   cut a node's power, and boot it again
  replicas, status, drain n3 --wait, or any other command of the agent (--help lists them)
Ctrl-C stops every node and deletes its data.`

const prompt = "platform> "
const program = [...process.execArgv, `${import.meta.dirname}/platform.ts`]
const nodes = ["n1", "n2", "n3", "n4"]
const running = new Map<string, ChildProcess>()

const urlOf = (node: string) => `http://${configOf(node).api.ops}`

/** By its log and not by its port, at which another program may answer. */
const hasStarted = (node: string) => fs.readFileSync(`${node}.log`, "utf8").includes("agent.started")

const start = async (node: string) => {
  fs.writeFileSync(`${node}.json`, JSON.stringify(configOf(node), undefined, 2))
  // Process ids mean nothing after a loss of power.
  for (const file of fs.globSync(`${node}/*.pid`)) fs.rmSync(file)
  const log = fs.openSync(`${node}.log`, "w")
  const agent = spawn(process.execPath, [...program, "agent", "--config", `${node}.json`], {
    detached: true,
    stdio: ["ignore", log, log]
  })
  fs.closeSync(log)
  running.set(node, agent)
  while (agent.exitCode === null && !hasStarted(node)) await sleep(200)
  if (agent.exitCode === null) return console.log(`${node} is up: ${urlOf(node)}/ui`)
  console.error(`${node} did not start:\n${fs.readFileSync(`${node}.log`, "utf8")}`)
  process.exit(1)
}

const kill = (node: string) => {
  const pid = running.get(node)?.pid
  running.delete(node)
  try {
    if (pid !== undefined) process.kill(-pid, "SIGKILL")
  } catch {
    // All of its processes have ended.
  }
}

const add = async () => {
  const node = `n${nodes.length + 1}`
  nodes.push(node)
  fs.mkdirSync(node)
  await start(node)
}

const obey = async (words: ReadonlyArray<string>) => {
  const [verb = "", node = ""] = words
  const [first] = running.keys()
  if (verb === "" || verb === "help") console.log(help)
  else if (verb === "add") await (nodes.length < 9 ? add() : console.log("the demo has at most nine nodes"))
  else if (verb === "kill" || verb === "start") {
    if (!nodes.includes(node)) console.log(`${verb} needs one of ${nodes.join(", ")}`)
    else if (verb === "kill") kill(node)
    else await (running.has(node) ? console.log(`${node} is running already`) : start(node))
  } else if (first === undefined) console.log("no node is running; try: start n1")
  else {
    const env = { ...process.env, COTERIE_ENDPOINT: urlOf(first) }
    await once(spawn(process.execPath, [...program, ...words], { env, stdio: ["ignore", 1, 2] }), "exit")
  }
}

if (spawnSync("etcd", ["--version"]).status !== 0) {
  console.error(`This demo needs etcd 3.4 or later on your PATH. Install it, and run the demo again:
  Debian, Ubuntu   sudo apt install etcd-server
  macOS            brew install etcd
  others           https://etcd.io/docs/latest/install/`)
  process.exit(1)
}

const directory = fs.mkdtempSync(`${tmpdir()}/coterie-platform-`)
process.chdir(directory)
process.env["NODE_COMPILE_CACHE"] ??= `${directory}/compiled`
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit())
process.on("exit", () => {
  nodes.forEach(kill)
  fs.rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
})

console.log(`Starting six tenants on four nodes in ${directory}`)
fs.writeFileSync("keys", randomBytes(32).toString("base64"), { mode: 0o600 })
for (const node of nodes) fs.mkdirSync(node)
for (const [index, tenant] of ["acme", "globex", "hooli", "initech", "umbrella", "wonka"].entries())
  await createTenant(tenant, nodes.toSpliced(index % nodes.length, 1))
await Promise.all(nodes.map(start))

console.log(`\nOpen one of these pages, and type a command:\n${help}\n`)
process.stdout.write(prompt)
for await (const line of createInterface({ input: process.stdin })) {
  await obey(line.trim().split(/\s+/))
  process.stdout.write(prompt)
}
process.exit()
