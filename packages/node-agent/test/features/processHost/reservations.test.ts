/** Directories and ports, from `prepare` until the data is deleted. No engine runs here. */
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { createServer } from "node:net"

import { assert, it } from "@effect/vitest"
import { onTestFinished } from "vitest"

import { failureOf, isAlive, machine, until } from "./machine.ts"

const engine = { kind: "etcd", program: "/bin/sh" }
const portOf = ({ url }) => Number(new URL(url).port)

it("avoids ports that are in use, and reuses a port as late as possible", async () => {
  const node = await machine(engine, { portCount: 8 })
  const other = createServer().listen(Number(node.ports.split("-")[1]), "127.0.0.1")
  onTestFinished(() => other.close())
  const prepare = (name) => node.host.prepare("acme", name)
  const [a, b] = await Promise.all([prepare("a"), prepare("b")])
  assert.deepStrictEqual(await prepare("a"), a)
  await node.host.destroy(b)
  await node.host.destroy(a)
  await node.boot()
  const next = [await prepare("c"), await prepare("d"), await prepare("e")]
  assert.deepStrictEqual(next.slice(1).map(portOf), [b, a].map(portOf))
  assert.match(await failureOf(prepare("f")), /all in use; widen replicas.host.ports/)
})

it("takes no replica that it cannot run, or whose names are unsafe", async () => {
  const node = await machine(engine, { profiles: { gone: { program: "no-such-program" } } })
  assert.deepStrictEqual(await node.host.founder.profiles(), ["default"])
  const refusal = (group, id, profile) => failureOf(node.host.prepare(group, "a", { id, profile }))
  assert.match(await refusal("acme", "1", "gone"), /cannot find no-such-program/)
  assert.match(await refusal("acme", "1", "large"), /no profile large/)
  assert.match(await refusal("../acme", "1", "default"), /DNS label/)
  assert.match(await refusal("acme", "../1", "default"), /id must be/)
  assert.deepStrictEqual(await node.host.list(), [])
})

it("keeps the data of a destroyed replica for keepRemoved", async () => {
  const node = await machine(engine)
  const used = await node.host.prepare("acme", "a")
  const unused = await node.host.prepare("acme", "b")
  mkdirSync(node.pathOf(used, "data/member/wal"), { recursive: true })
  for (const replica of [used, unused, used]) await node.host.destroy(replica, { isReplaced: false })
  await node.boot()
  assert.deepStrictEqual(await node.host.list(), [])
  const [kept, ...others] = readdirSync(`${node.directory}/removed`)
  assert.isEmpty(others)
  assert.isTrue(existsSync(`${node.directory}/removed/${kept}/data/member/wal`))

  await node.boot({ host: { keepRemoved: "1ms" } })
  await until("it is deleted", () => readdirSync(`${node.directory}/removed`).length === 0)
  await until("it is logged", () => node.erased().at(-1)?.endsWith(" expired"))
})

it("leaves a replica with a damaged record alone, and refuses another node's directory", async () => {
  const node = await machine(engine)
  const damaged = await node.host.prepare("acme", "a")
  const sound = await node.host.prepare("acme", "b")
  writeFileSync(node.pathOf(damaged, "replica.json"), "")
  await node.boot()
  assert.deepStrictEqual(
    (await node.host.list()).map(({ name }) => name),
    [sound.name]
  )
  assert.match(await failureOf(node.host.prepare("acme", "a")), /replica.json is damaged/)
  assert.match(await failureOf(node.boot({ id: "n2" })), /holds the etcd replicas of n1 in cluster test/)
})

it("reports a replica whose data cannot be read as broken, and sets its directory aside", async () => {
  const node = await machine(engine)
  const replica = await node.host.prepare("acme", "a")
  symlinkSync("data", node.pathOf(replica, "data"))
  assert.isTrue((await node.stateOf(replica)).isBroken)
  await node.host.destroy(replica)
  assert.lengthOf(readdirSync(`${node.directory}/removed`), 1)
})

it("ends a server that outlasts the script around it", async () => {
  const node = await machine(engine)
  const program = `${node.folder}/script`
  writeFileSync(
    program,
    `#!/bin/sh\n[ $1 = --version ] && exit\nsh -c 'trap "" TERM; echo $$; exec sleep 90'\nexit\n`,
    { mode: 0o700 }
  )
  await node.boot({ profiles: { default: { program } } })
  const replica = await node.host.prepare("acme", "a")
  await node.host.start(replica, { role: "voter", command: ["etcd", "--initial-cluster=a=http://a:1"] })
  const server = () => Number.parseInt(readFileSync(node.pathOf(replica, "log"), "utf8"))
  await until("the server runs", () => server() > 0)
  assert.isTrue(isAlive(server()))
  await node.host.stop(replica)
  await until("the server has ended", () => !isAlive(server()))
})
