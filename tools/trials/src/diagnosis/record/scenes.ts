/** What is recorded of an engine: each of the trial's faults, and setups that are healthy. */
import { once } from "node:events"
import { connect, createServer, type NetConnectOpts } from "node:net"

import type { Engine, Scene, Servers } from "../Engine.ts"

const frontPort = 7000
const front = `127.0.0.1:${frontPort}`

/** Passes each connection to the next of the servers, until the process ends. */
const relay = async (from: NetConnectOpts, servers: ReadonlyArray<Servers[0]>): Promise<void> => {
  let turn = 0
  const server = createServer((near) => {
    const { host, port } = servers[turn++ % servers.length] as Servers[0]
    const far = connect(port, host)
    near.pipe(far).pipe(near)
    near.on("error", () => far.destroy())
    far.on("error", () => near.destroy())
  })
  await once(server.listen(from), "listening")
}

/** Runs its other arguments in a network of their own, whose only way out is from the front's port to a Unix socket. */
const tunnel = `
const [path, program, ...words] = process.argv.slice(1)
const { connect, createServer } = require("node:net")
createServer((near) => {
  const far = connect(path)
  near.pipe(far).pipe(near)
  near.on("error", () => far.destroy())
  far.on("error", () => near.destroy())
}).listen(${frontPort}, "127.0.0.1", () =>
  require("node:child_process").spawn(program, words, { stdio: "inherit" }).on("exit", process.exit))`

const cutOff = (name: string, behind: (servers: Servers) => ReadonlyArray<Servers[0]>): Scene => ({
  name,
  arrange: async ({ servers }, folder) => {
    const path = `${folder}/tunnel`
    await relay({ path }, behind(servers))
    const within = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    return { address: front, within: [...within, process.execPath, "-e", tunnel, path] }
  }
})

const healthy = (proxied: NonNullable<Engine["proxied"]>): ReadonlyArray<Scene> => [
  { name: "healthy", arrange: () => Promise.resolve({}) },
  { name: "healthy with TLS", needsTls: true, arrange: () => Promise.resolve({}) },
  cutOff("healthy through a forwarded port", (servers) => [servers[0]]),
  cutOff("healthy only through a proxy", proxied),
  {
    name: "healthy through a proxy",
    arrange: ({ servers }) =>
      relay({ host: "127.0.0.1", port: frontPort }, proxied(servers)).then(() => ({ address: front }))
  }
]

/** The scenes of the engine. A name becomes the name of a file. */
export const scenesOf = ({ faults, proxied = (servers) => servers, scenes = [] }: Engine): ReadonlyArray<Scene> =>
  [
    ...healthy(proxied),
    ...faults.map(({ inject, ...fault }): Scene => ({
      ...fault,
      arrange: async (target) => ({ harm: await inject(target) })
    })),
    ...scenes
  ].map((scene) => Object.assign({}, scene, { name: scene.name.toLowerCase().replaceAll(/\W+/g, "-") }))
