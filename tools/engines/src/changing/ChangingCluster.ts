/** A cluster on loopback that gets new nodes by a command line, as an operator would start them. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { Effect, type Scope } from "effect"

import { startEtcdCluster } from "../engine/etcd.ts"
import { startNatsCluster } from "../engine/nats.ts"
import { startRqliteCluster } from "../engine/rqlite.ts"
import type { EngineStartError } from "../EngineError.ts"
import { type EngineNode, makeNode } from "../EngineNode.ts"
import { EngineProcess } from "../EngineProcess.ts"
import { freePorts } from "../freePorts.ts"
import { locate } from "../locate.ts"

/** The engines whose members can be replaced. */
export type ChangingEngine = "rqlite" | "etcd" | "nats"

/** Where a new node is to listen; addresses are host:port. */
export interface NewPlace {
  readonly name: string
  readonly peerAddress: string
  readonly clientAddress: string
}

/** A running cluster. */
export interface ChangingCluster {
  readonly engine: ChangingEngine
  /** Folder of logs and data; NATS's first servers have their files there, `n1.conf` and so on. */
  readonly directory: string
  /** Every node that was ever started, by name: `n1` to `n3` at first. */
  readonly nodes: ReadonlyMap<string, EngineNode>
  /** The node of this name; throws when there is none. */
  node(name: string): EngineNode
  /** Free addresses for a node; the name is the next of `n4`, `n5`, ... */
  readonly place: Effect.Effect<NewPlace>
  /** The URL at which clients will reach a node. */
  urlOf(place: NewPlace): string
  /** Runs a command in an empty folder, with this cluster's program. Doesn't wait for the node; nor does its `restart`. */
  start(place: NewPlace, command: ReadonlyArray<string>): Effect.Effect<EngineNode>
}

/** Starts three nodes, or as many as `nodes` says. `extraConfiguration` is for NATS. All nodes end with the scope. */
export const startChangingCluster = Effect.fnUntraced(function* (
  engine: ChangingEngine,
  options: {
    readonly program?: string | undefined
    readonly nodes?: number
    readonly extraConfiguration?: string
  } = {}
): Effect.fn.Return<ChangingCluster, EngineStartError, Scope.Scope> {
  const { nodes: count = 3, program = locate(engine) ?? engine } = options
  const first = yield* startFirst(engine, program, count, options.extraConfiguration)
  const nodes = new Map<string, EngineNode>(first.nodes.map((node) => [node.id, node]))
  const added: Array<EngineProcess> = []
  yield* Effect.addFinalizer(() => Effect.promise(() => Promise.all(added.map((process) => process.kill()))))
  let placed = count
  const urlOf = ({ clientAddress }: NewPlace) => `${engine === "nats" ? "nats" : "http"}://${clientAddress}`
  return {
    engine,
    directory: first.directory,
    nodes,
    urlOf,
    node: (name) => {
      const node = nodes.get(name)
      if (node === undefined) throw new Error(`no node ${name}; there are ${[...nodes.keys()].join(", ")}`)
      return node
    },
    place: Effect.map(
      Effect.promise(() => freePorts(2)),
      ([peer, client]) => ({
        name: `n${++placed}`,
        peerAddress: `127.0.0.1:${peer}`,
        clientAddress: `127.0.0.1:${client}`
      })
    ),
    start: (place, [, ...flags]) =>
      Effect.sync(() => {
        const { name: id } = place
        const directory = join(first.directory, "data", `${id}-${added.length}`)
        mkdirSync(directory, { recursive: true })
        if (engine === "nats") copyConfiguration(first.directory, directory, id)
        const logPath = join(first.directory, `${id}.log`)
        const process = new EngineProcess({ id, command: [program, ...flags], logPath, directory })
        added.push(process)
        process.start()
        const ports = { client: portOf(place.clientAddress), peer: portOf(place.peerAddress) }

        const node = makeNode({
          engine,
          id,
          url: urlOf(place),
          ports,
          process,
          directory,
          ready,
          startTimeoutMillis: 1
        })
        nodes.set(id, node)
        return node
      })
  }
})

const ready = async () => undefined

const portOf = (address: string): number => Number(address.split(":").at(-1))

const startFirst = (
  engine: ChangingEngine,
  program: string,
  nodes: number,
  extraConfiguration = ""
): Effect.Effect<{ nodes: ReadonlyArray<EngineNode>; directory: string }, EngineStartError, Scope.Scope> => {
  switch (engine) {
    case "etcd":
      return startEtcdCluster({ program, nodes })
    case "nats":
      return startNatsCluster({ program, nodes, extraConfiguration })
    case "rqlite":
      return startRqliteCluster({
        program,
        placements: Array.from({ length: nodes }, (_, index) => ({ host: "127.0.0.1", id: `n${index + 1}` }))
      })
  }
}

/**
 * The first server's file with an empty store and a tag of its own, and without what only one server on a host can
 * have.
 */
const copyConfiguration = (cluster: string, directory: string, name: string): void =>
  writeFileSync(
    join(directory, "nats.conf"),
    readFileSync(join(cluster, "n1.conf"), "utf8")
      .replaceAll(/^\s*(client_advertise|cluster_advertise|http):.*$/gm, "")
      .replace(/store_dir: "[^"]*"/, () => `store_dir: ${JSON.stringify(directory)}`)
      .replace(/server_tags: .*/, `server_tags: ["node:${name}"]`)
  )
