/** Runs examples/kv as its guide does, from the sources or from the packed packages. */
import assert from "node:assert/strict"
import { type ChildProcess, spawn } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { isDeepStrictEqual } from "node:util"

import { freePort } from "./freePort.ts"
import { read } from "./Sources.ts"
import { run } from "./UserFolder.ts"

/** Node, and the arguments that start the example. */
type Program = readonly [string, ...ReadonlyArray<string>]

interface KvNode {
  readonly id: string
  readonly port: number
  readonly child: ChildProcess
  log: string
}

type Start = (id: string, port: number, args: ReadonlyArray<string>, env?: NodeJS.ProcessEnv) => KvNode

/** Enough keys that each of the twelve shards has one. */
const keys = Array.from({ length: 48 }, (_, index) => `key-${index}`)

/** Starts processes in a new folder, and kills them at the end. A failure gets their logs. */
const withProcesses = async ([node, ...program]: Program, use: (start: Start, folder: string) => Promise<void>) => {
  const cwd = mkdtempSync(join(tmpdir(), "coterie-kv-"))
  const started: Array<KvNode> = []
  const start: Start = (id, port, args, env = {}) => {
    const child = spawn(node, [...program, ...args], { cwd, env, timeout: 600_000, killSignal: "SIGKILL" })
    const one = { id, port, child, log: "" }
    for (const output of [child.stdout, child.stderr]) output.on("data", (text) => (one.log += String(text)))
    started.push(one)
    return one
  }
  try {
    await use(start, cwd)
  } catch (cause) {
    throw new Error(started.map(({ id, log }) => `--- ${id}\n${log.slice(-3000)}`).join("\n"), { cause })
  } finally {
    await Promise.all(started.map(kill))
    rmSync(cwd, { recursive: true, force: true })
  }
}

const kill = async ({ child }: KvNode): Promise<void> => {
  if (child.kill("SIGKILL")) await once(child, "exit")
}

/** Repeats a check until it passes, for at most two minutes. */
const eventually = async (check: () => unknown): Promise<void> => {
  const deadline = performance.now() + 120_000
  for (;;) {
    try {
      await check()
      return
    } catch (error) {
      if (performance.now() > deadline) throw error
      await setTimeout(500)
    }
  }
}

/** A GET, or a PUT if there is a body. */
const request = async ({ port }: KvNode, key: string, body?: string): Promise<Record<string, unknown>> => {
  const response = await fetch(`http://127.0.0.1:${port}/${key}`, body === undefined ? {} : { method: "PUT", body })
  if (!response.ok) throw new Error(await response.text())
  return (await response.json()) as Record<string, unknown>
}

const writeKeys = async (at: KvNode): Promise<void> => {
  for (const key of keys) await eventually(() => request(at, key, `value of ${key}`))
}

/** Waits until all nodes name the same owner for each key and return its value, and until exactly `owners` own keys. */
const awaitOwners = (nodes: ReadonlyArray<KvNode>, owners = nodes): Promise<void> =>
  eventually(async () => {
    const found = new Set<unknown>()
    for (const key of keys) {
      const [first, ...others] = await Promise.all(nodes.map((node) => request(node, key)))
      assert.equal(first?.["value"], `value of ${key}`)
      assert.ok(
        others.every((other) => isDeepStrictEqual(other, first)),
        `${key} has several owners`
      )
      found.add(first["owner"])
    }
    assert.deepEqual(found, new Set(owners.map(({ id }) => id)))
  })

const awaitSettings = (at: KvNode): Promise<void> =>
  eventually(async () => assert.deepEqual(await request(at, ""), { valueLengthMax: 20 }))

/** The token of a node's latest move. Only the leader moves shards, so it has the highest. */
const tokenOf = ({ log }: KvNode) => Number([...log.matchAll(/moved .* with token (\d+)/g)].at(-1)?.[1] ?? 0)

/** Throws unless three voters and a follower share the keys, and still do after the leader is killed and a node joins. */
export const tryKvNodes = (program: Program): Promise<void> =>
  withProcesses(program, async (start) => {
    const seeds: Array<string> = []
    const add = async (id: string) => {
      const gossipPort = await freePort()
      const port = await freePort()
      seeds.push(`127.0.0.1:${gossipPort}`)
      return start(id, port, [id, String(gossipPort), String(port), ...seeds.slice(0, 2)], { KV_GRACE: "2 seconds" })
    }
    const nodes = [await add("a"), await add("b"), await add("c"), await add("d")] as const
    const [a, , , d] = nodes
    await writeKeys(d)
    await awaitOwners(nodes)

    // The follower must know the leader for this.
    await eventually(() => request(d, "", '{"valueLengthMax":20}'))
    for (const node of nodes) await awaitSettings(node)
    await eventually(() => assert.match(a.log, /leadership transfer \{\s+group: 'index'[^}]+'moved'/))

    const [leader = a, ...others] = nodes.toSorted((one, other) => tokenOf(other) - tokenOf(one))
    assert.ok(tokenOf(leader) > 0 && tokenOf(d) === 0)
    await kill(leader)
    const e = await add("e")
    await awaitOwners([...others, e])
    await awaitSettings(e)
    await assert.rejects(request(e, "long", "x".repeat(21)), /too long/)
    for (const { log } of [...nodes, e]) assert.doesNotMatch(log, /two nodes may lead/)
  })

/**
 * Throws unless three agents with the guide's configuration share keys and settings, show a status, and empty a drained
 * node.
 */
export const tryKvAgents = (program: Program): Promise<void> =>
  withProcesses(program, async (start, folder) => {
    const [, config = ""] = /```yaml\n([^]*?)```/.exec(read("docs/developers/clustered-service.md")) ?? []
    const gossipPorts = [await freePort(), await freePort(), await freePort()]
    writeFileSync(
      join(folder, "kv.yaml"),
      config.replaceAll(/:700(\d)/g, (_, n) => `:${gossipPorts[Number(n) - 1]}`)
    )
    writeFileSync(join(folder, "kv.keys"), randomBytes(32).toString("base64"), { mode: 0o600 })
    const add = async (id: string, index: number) => {
      const port = await freePort()
      const api = `127.0.0.1:${await freePort()}`
      const agent = start(id, port, ["agent", "-c", "kv.yaml"], {
        COTERIE_NODE__ID: id,
        COTERIE_PEER__LISTEN: `127.0.0.1:${gossipPorts[index]}`,
        COTERIE_API__OPS: api,
        COTERIE_KV__PORT: String(port)
      })
      return [agent, `http://${api}`] as const
    }
    const [a, endpoint] = await add("a", 0)
    const [b] = await add("b", 1)
    const [c] = await add("c", 2)
    const [node, ...args] = program
    const command = (...words: ReadonlyArray<string>) =>
      run(node, [...args, ...words, "--endpoint", endpoint], folder).stdout
    await writeKeys(b)
    await awaitOwners([a, b, c])
    await eventually(() => request(b, "", '{"valueLengthMax":20}'))
    await awaitSettings(a)
    command("drain", "b", "--wait")
    await awaitOwners([a, b, c], [a, c])
    assert.match(command("status"), /^members +3 alive/m)
  })
