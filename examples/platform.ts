/**
 * A custom host: this program runs on every node of a platform with a replicated etcd for each tenant. You start and stop the processes,
 * and Coterie decides where they belong. docs/developers/custom-host.md explains it.
 *
 *   node examples/platform.ts agent --config n1.json
 *   node examples/platform.ts create acme n1.json      # on one node, once for each tenant
 */
import { spawn } from "node:child_process"
import { randomInt } from "node:crypto"
import { once } from "node:events"
import fs from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"

import { defineFeature, makeAgent } from "@coterie/node-agent/compose"
import { decommission } from "@coterie/node-agent/features/decommission"
import { drain } from "@coterie/node-agent/features/drain"
import { groups } from "@coterie/node-agent/features/groups"
import { locality } from "@coterie/node-agent/features/locality"
import { members } from "@coterie/node-agent/features/members"
import { replicas } from "@coterie/node-agent/features/replicas"
import { ui } from "@coterie/node-agent/features/ui"
import { type Replica, ReplicaHost } from "@coterie/rebalancer"
import { replicaName } from "@coterie/rebalancer/replicas"
import { Effect, Layer } from "effect"

// 1. The host runs one node's replicas. Here they are plain processes; yours may be containers.

/** A replica as its node records it. It has a command for as long as it should run. */
type Installed = Replica & { readonly command?: ReadonlyArray<string> | undefined }

/** Without `-join`, an rqlite that has lost its data would found a cluster. With this flag it exits, and a voter stays a voter. */
const guardOf = (home: string, program: string, flags: ReadonlyArray<string>) => {
  const has = (name: string) => flags.some((flag) => flag.split("=")[0] === name)
  if (program !== "rqlited" || has("-join")) return []
  // rqlite refuses the flag beside -cdc-config, so such a replica gets it only if its data is gone.
  const hasData = fs.globSync(`${home}/*/raft.db`).length > 0
  return has("-cdc-config") && hasData ? [] : ["-raft-non-voter"]
}

/** Reads the disk that is mounted at the node's directory. The demo's nodes share your disk, so they report none. */
const diskOf = (node: string) => {
  if (!fs.existsSync(node) || fs.statSync(node).dev === fs.statSync(".").dev) return undefined
  return async () => {
    const { bavail, blocks, bsize, frsize } = await fs.promises.statfs(node)
    const blockBytes = frsize || bsize // Node 26.0 has no frsize
    return { totalBytes: blocks * blockBytes, freeBytes: bavail * blockBytes }
  }
}

const processHost = (node: string, address: { host: string; port: number }) => {
  const home = ({ group, name }: Replica) => `${node}/${group}@${name}`
  const save = (replica: Installed) => write(`${home(replica)}.replica`, replica)
  const installed = (): Array<Installed> => fs.globSync(`${node}/*.replica`).map(read)
  const isRunning = (replica: Replica) => signal(`${home(replica)}.pid`, 0)
  /** It has exited by itself. A host with a supervisor would first restart it a few times. */
  const isBroken = (replica: Installed) =>
    replica.command !== undefined && fs.existsSync(`${home(replica)}.pid`) && !isRunning(replica)
  const disk = diskOf(node)
  const sizeOf = (replica: Replica) => disk && bytesIn(home(replica))

  const host = {
    wanted: async () => read("tenants.json") ?? [],

    list: async () =>
      installed().map((one) =>
        Object.assign(one, { isRunning: isRunning(one), isBroken: isBroken(one), sizeBytes: sizeOf(one) })
      ),

    ...(disk && { disk }),

    async prepare(group, name) {
      const known = installed().find((replica) => replica.group === group && replica.name === name)
      if (known !== undefined) return known
      fs.mkdirSync(node, { recursive: true })
      // No port is used twice, so a client with an old address cannot reach another tenant.
      fs.appendFileSync(`${node}/ports`, `${group}@${name}\n`)
      const port = address.port + 2 * fs.readFileSync(`${node}/ports`, "utf8").split("\n").length
      const url = `http://${address.host}:${port}`
      const replica = { group, name, url, peerAddress: `${address.host}:${port + 1}` }
      await save(replica)
      return replica
    },

    async start(replica, { command: [program = "", ...flags] }: { command: ReadonlyArray<string> }) {
      if (isRunning(replica)) return
      fs.mkdirSync(home(replica), { recursive: true })
      const log = fs.openSync(`${home(replica)}/log`, "a")
      const args = [...guardOf(home(replica), program, flags), ...flags]
      const child = spawn(program, args, { cwd: home(replica), stdio: ["ignore", log, log] })
      fs.closeSync(log)
      await once(child, "spawn")
      child.unref()
      fs.writeFileSync(`${home(replica)}.pid`, String(child.pid))
      // These flags of rqlite are for this start only: with -join, a replica that was removed would join again.
      const kept = flags.filter((flag) => !/^-(join=|bootstrap|raft-non-voter)/.test(flag))
      await save({ ...replica, command: [program, ...kept] })
    },

    async stop(replica) {
      await save({ ...replica, command: undefined })
      signal(`${home(replica)}.pid`, "SIGTERM")
      // A process can hang while it shuts down.
      const deadline = Date.now() + 10_000
      while (signal(`${home(replica)}.pid`, Date.now() < deadline ? 0 : "SIGKILL")) await sleep(50)
      fs.rmSync(`${home(replica)}.pid`, { force: true })
    },

    async destroy(replica) {
      await fs.promises.rm(home(replica), { recursive: true, force: true })
      fs.rmSync(`${home(replica)}.replica`, { force: true })
    }
  } satisfies ReplicaHost["Service"]

  const boot = async () => {
    for (const replica of installed())
      if (replica.command !== undefined) await host.start(replica, { command: replica.command })
    return host
  }
  return { ...host, boot }
}

// 2. The agent: gossip, an elected coordinator, replicas, placement of leaders, and the web UI.

const host = defineFeature({
  name: "host",
  layer: ({ api, node }) => Layer.effect(ReplicaHost, Effect.promise(processHost(node.id, api.ops).boot))
})

const agent = makeAgent([members, drain, groups, locality, host, replicas, decommission, ui])

// 3. You create each tenant, once: start one replica on this node, and Coterie adds the others.

const createTenant = async (group: string, configFile: string) => {
  const { api, node }: { api: { ops: string }; node: { id: string } } = read(configFile)
  const tenants: Array<{ group: string }> = read("tenants.json") ?? []
  if (tenants.some((tenant) => tenant.group === group)) throw new Error(`${group} exists already`)
  const { hostname, port } = new URL(`http://${api.ops}`)
  const own = processHost(node.id, { host: hostname, port: Number(port) })
  const first = await own.prepare(group, replicaName(node.id, randomInt(2 ** 32)))
  const peerUrl = `http://${first.peerAddress}`
  const command = `etcd --name=${first.name} --initial-cluster=${first.name}=${peerUrl}
    --listen-client-urls=${first.url} --listen-peer-urls=${peerUrl}
    --advertise-client-urls=${first.url} --initial-advertise-peer-urls=${peerUrl}`
  await own.start(first, { command: command.split(/\s+/) })
  await write("tenants.json", [...tenants, { group, replicas: 3 }])
  console.log(`${group} begins at ${first.url}`)
}

// Files stand in for your database, and for your process supervisor.

function read(file: string) {
  return fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, "utf8")) : undefined
}

async function write(file: string, value: unknown) {
  await fs.promises.writeFile(`${file}.new`, JSON.stringify(value, undefined, 2))
  await fs.promises.rename(`${file}.new`, file)
}

/** An engine may delete a file at any time. */
function bytesIn(directory: string) {
  const files = fs.globSync(`${directory}/**`).map((file) => fs.statSync(file, { throwIfNoEntry: false }))
  return files.reduce((sum, file) => sum + 512 * (file?.blocks ?? 0), 0)
}

/** Whether the process in the file was there to get the signal. */
function signal(pidFile: string, name: "SIGTERM" | "SIGKILL" | 0) {
  const pid: number | undefined = read(pidFile)
  try {
    return pid !== undefined && process.kill(pid, name)
  } catch {
    return false
  }
}

const [verb, tenant = "", configFile = ""] = process.argv.slice(2)
if (verb === "create") await createTenant(tenant, configFile)
else agent.main({ name: "platform" })
