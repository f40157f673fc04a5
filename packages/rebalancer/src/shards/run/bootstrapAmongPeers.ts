/**
 * What shards stand on when the processes elect among themselves. Kinds of shards with the same own address share its
 * port.
 */
import { resolve } from "node:path"

import { electionOver, listenAt } from "@coterie/election/internal/electionAmong"
import { HeartbeatTransport, type NodeId, OptionInvalid } from "@coterie/membership"
import { HttpTransport, makeHttpSeal, splitHeartbeatTransport } from "@coterie/membership/transport/http"
import { Context, type Duration, Effect, Layer, Redacted } from "effect"

import { secretKey } from "./secretKey.ts"
import { sharedByProcess } from "./sharedByProcess.ts"

export interface PeerBootstrap {
  readonly name: string
  readonly self: NodeId
  readonly peers: Readonly<Record<string, string>>
  readonly stateFile: string
  readonly lease: Duration.Duration
  readonly secret: string | undefined
}

export const bootstrapAmongPeers = (options: PeerBootstrap) =>
  electionOver({ ...options, cluster: options.name }).pipe(
    Layer.provide(Layer.effect(HeartbeatTransport, joinPort(options)))
  )

/** A port, and what its users must agree on or differ in. */
interface PeerPort {
  readonly transportOf: (cluster: string) => HeartbeatTransport["Service"]
  readonly secret: string | undefined
  /** The name of the shards that use each state file. */
  readonly stateFiles: Map<string, string>
}

const ports = sharedByProcess<PeerPort>()

const joinPort = Effect.fnUntraced(function* (options: PeerBootstrap) {
  const { name, secret, self } = options
  const port = yield* ports(JSON.stringify([self, listenAt(options)]), name, openPort(options))
  if (port.secret !== secret)
    return yield* refuse("secret", "secret must be the same for all kinds of shards that share a port")
  const stateFile = resolve(options.stateFile)
  const user = port.stateFiles.get(stateFile) ?? name
  if (user !== name)
    return yield* refuse("stateFile", `stateFile is in use by the shards ${user}; each kind needs its own`)
  port.stateFiles.set(stateFile, name)
  if (secret === undefined) yield* Effect.logWarning(unsealed, { name })
  return port.transportOf(name)
})

const unsealed =
  "these shards accept unauthenticated traffic: any process that reaches their port can call and own them. Give all peers the same secret"

const openPort = Effect.fnUntraced(function* (options: PeerBootstrap) {
  const { secret, self } = options
  const key = secret === undefined ? undefined : Redacted.make(secretKey(secret).toString("base64"))
  const sealing = key && { seal: yield* makeHttpSeal({ cluster: "runShards", self, keys: [key] }) }
  const built = yield* Layer.build(HttpTransport.layerListening({ listen: listenAt(options), ...sealing }))
  const transportOf = yield* splitHeartbeatTransport(Context.get(built, HeartbeatTransport))
  return { transportOf, secret, stateFiles: new Map<string, string>() } satisfies PeerPort
})

const refuse = (option: string, detail: string) => new OptionInvalid({ of: "runShards", option, detail })
