/**
 * What shards stand on when the processes elect among themselves. Kinds of shards with the same own address share its
 * port.
 */
import { resolve } from "node:path"

import { electionOver, listenAt, peerTransport, type Trust } from "@coterie/election/internal/electionAmong"
import { HeartbeatTransport, type NodeId, OptionInvalid } from "@coterie/membership"
import { splitHeartbeatTransport } from "@coterie/membership/transport/http"
import { Context, type Duration, Effect, Layer } from "effect"

import { sharedByProcess } from "./sharedByProcess.ts"

export interface PeerBootstrap extends Trust {
  readonly name: string
  readonly self: NodeId
  readonly peers: Readonly<Record<string, string>>
  readonly stateFile: string
  readonly lease: Duration.Duration
}

export const bootstrapAmongPeers = (options: PeerBootstrap) =>
  electionOver({ ...options, cluster: options.name }).pipe(
    Layer.provide(Layer.effect(HeartbeatTransport, joinPort(options)))
  )

/** A port, and what its users must agree on or differ in. */
interface PeerPort extends Trust {
  readonly transportOf: (cluster: string) => HeartbeatTransport["Service"]
  /** The name of the shards that use each state file. */
  readonly stateFiles: Map<string, string>
}

const ports = sharedByProcess<PeerPort>()

const joinPort = Effect.fnUntraced(function* (options: PeerBootstrap) {
  const { name, self } = options
  const port = yield* ports(JSON.stringify([self, listenAt(options)]), name, openPort(options))
  if (port.secret !== options.secret || (port.plaintext === true) !== (options.plaintext === true))
    return yield* refuse("secret", "secret and plaintext must be the same for all kinds of shards that share a port")
  const stateFile = resolve(options.stateFile)
  const user = port.stateFiles.get(stateFile) ?? name
  if (user !== name)
    return yield* refuse("stateFile", `stateFile is in use by the shards ${user}; each kind needs its own`)
  port.stateFiles.set(stateFile, name)
  return port.transportOf(name)
})

const openPort = Effect.fnUntraced(function* (options: PeerBootstrap) {
  const { plaintext, secret } = options
  const built = yield* Layer.build(peerTransport(options))
  const transportOf = yield* splitHeartbeatTransport(Context.get(built, HeartbeatTransport))
  return { transportOf, plaintext, secret, stateFiles: new Map<string, string>() } satisfies PeerPort
})

const refuse = (option: string, detail: string) => new OptionInvalid({ of: "runShards", option, detail })
