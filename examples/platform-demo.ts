/** `npm run platform`: runs several nodes of `coterie` on this machine, with an etcd for each tenant, and lets you add and kill them. */
import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import fs from "node:fs"
import { tmpdir } from "node:os"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"

const help = `  add                 start another node
  kill n2, start n2   cut a node's power, and boot it again
  replicas, status, group address acme, group create stark, drain n3 --wait, or any other command (--help lists them)
Ctrl-C stops every node and deletes its data.`

const prompt = "platform> "
const program = [...process.execArgv, `${import.meta.dirname}/../packages/node-agent/src/bin.ts`]
const nodes = ["n1", "n2", "n3", "n4"]
const tenants = ["acme", "globex", "hooli", "initech", "umbrella", "wonka"]
const running = new Map<string, ChildProcess>()

const ip = process.env["PLATFORM_IP"] ?? "127.0.0.1"
const portOf = (node: string) => 20_000 + 1000 * Number(node.slice(1))

/** A group has the same port on every node, so each node needs an address of its own. Only Linux has more than one on loopback. */
const networkOf = (node: string) =>
  process.platform === "linux"
    ? { address: ip.replace(/\d+$/, node.slice(1)), ports: "30000-31999" }
    : { ports: `${portOf(node) + 2}-${portOf(node) + 999}` }

const configOf = (node: string) => ({
  cluster: "platform",
  node: { id: node, stateFolder: "state" },
  api: { ops: `${ip}:${portOf(node)}` },
  peer: { listen: `${ip}:${portOf(node) + 1}` },
  // These three elect the coordinator. Every other node finds the cluster through them.
  membership: {
    peers: ["n1", "n2", "n3"].map((id) => ({ id, address: `${ip}:${portOf(id) + 1}` })),
    profile: "local",
    mode: "swim",
    keys_file: "keys"
  },
  backend: { kind: "etcd" },
  // This also allows `group delete`, `group recover` and `group discard`.
  decommission: { enabled: true },
  // The waits are short, so that you can watch. In production, keep the defaults.
  replicas: {
    mode: "act",
    interval: "1s",
    replaceAfter: "10s",
    // All nodes share this machine, and should balance even if it is busy.
    backpressureCpu: "100%",
    host: {
      directory: `${directory}/${node}`,
      ...networkOf(node),
      keepRemoved: "0s"
    }
  },
  locality: { mode: "act", maxDetour: "50ms", interval: "5s", persistence: "10s", settle: "10s" }
})

const urlOf = (node: string) => `http://${configOf(node).api.ops}`

/** By its log and not by its port, at which another program may answer. */
const hasStarted = (node: string) => fs.readFileSync(`${node}.log`, "utf8").includes("agent.started")

const start = async (node: string) => {
  fs.writeFileSync(`${node}.json`, JSON.stringify(configOf(node), undefined, 2))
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

/** Replicas outlive their agent, so a power cut must end them too. Their command lines name the node's directory. The forwarder then exits by itself. */
const kill = (node: string) => {
  running.get(node)?.kill("SIGKILL")
  running.delete(node)
  const processes = execFileSync("ps", ["-axww", "-o", "pid=,args="], { encoding: "utf8" }).split("\n")
  for (const line of processes.filter((one) => one.includes(`--data-dir=${directory}/${node}/`))) {
    try {
      process.kill(Number.parseInt(line), "SIGKILL")
    } catch {
      // It has just ended.
    }
  }
}

/** Runs a command of `coterie` against the node's agent, and gives its exit code. */
const coterie = async (node: string, words: ReadonlyArray<string>, output: "ignore" | "inherit") => {
  const env = { ...process.env, COTERIE_ENDPOINT: urlOf(node) }
  const command = spawn(process.execPath, [...program, ...words], { env, stdio: ["ignore", output, output] })
  await once(command, "exit")
  return command.exitCode
}

const addressOf = async (tenant: string) => {
  const response = await fetch(`${urlOf("n1")}/v1/groups/${tenant}/address`)
  const urls = (await response.text()).match(/http:[^"]+/g)
  return response.ok && urls !== null ? ` at ${urls.join(",")}` : ""
}

/** Repeating the command is harmless, and it fails until the agents have elected their coordinator. */
const createTenant = async (tenant: string) => {
  for (const output of ["ignore", "ignore", "ignore", "inherit"] as const) {
    if ((await coterie("n1", ["group", "create", tenant], output)) === 0)
      return console.log(`${tenant} is ready${await addressOf(tenant)}`)
    await sleep(2000)
  }
  process.exit(1)
}

const add = async () => {
  const node = `n${nodes.length + 1}`
  nodes.push(node)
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
  else await coterie(first, words, "inherit")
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
await Promise.all(nodes.map(start))
await Promise.all(tenants.map(createTenant))

console.log(`\nOpen one of these pages, and type a command:\n${help}\n`)
process.stdout.write(prompt)
for await (const line of createInterface({ input: process.stdin })) {
  await obey(line.trim().split(/\s+/))
  process.stdout.write(prompt)
}
process.exit()
