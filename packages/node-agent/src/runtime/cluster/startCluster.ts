/** Starts the cluster services: membership, heartbeats and calls between peers. */
import {
  HeartbeatMembership,
  type HeartbeatTransport,
  makeOwnKeyring,
  type OwnKeyring,
  StaticMembership,
  type Swim,
  type SwimTransport
} from "@coterie/membership"
import { HttpListener, type HttpSeal, HttpTransport, makeHttpSeal } from "@coterie/membership/transport/http"
import { Context, Effect, Layer } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { openStateFolder } from "../../config/files/stateFolder.ts"
import { ownAddress } from "../../config/ownAddress.ts"
import { arePeersProven } from "../../config/peerTrust.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { manyVotersNotice } from "../../config/voters.ts"
import { listCall } from "../../peers/agents/spreadList.ts"
import { endedCallName } from "../../peers/endedCallName.ts"
import type { ClusterServices } from "../../peers/PeerNetwork.ts"
import { openKeys } from "./openKeys.ts"
import { buildSwim } from "./startSwim.ts"

/** Transports given in code, in place of `peer.listen`. */
export interface GivenTransports {
  /** Carries heartbeats over HTTP; peers are told `node.advertise`, which it should serve. */
  readonly heartbeatTransport?: Layer.Layer<HeartbeatTransport, AgentFailed>
  /** Carries SWIM; its address is told to the peers. */
  readonly swimTransport?: Layer.Layer<SwimTransport, AgentFailed>
}

/** What a test cluster gives in addition. */
export interface Transports extends GivenTransports {
  /** The transport never leaves this process, so it needs no encryption. */
  readonly isInMemory?: boolean
}

/** The cluster services, plus the services that only SWIM or keys provide. */
export interface StartedCluster {
  readonly services: Context.Context<ClusterServices>
  readonly swim: Swim["Service"] | undefined
  readonly keyring: OwnKeyring | undefined
}

/** Starts it; with a transport given, nothing listens on `peer.listen`. */
export const startCluster = (config: RuntimeConfig, given: Transports) =>
  Effect.mapError(build(config, given), (error) =>
    error instanceof AgentFailed ? error : new AgentFailed({ key: "membership", detail: error.message })
  )

const build = Effect.fnUntraced(function* (
  config: RuntimeConfig,
  { heartbeatTransport, isInMemory = false, swimTransport }: Transports
) {
  switch (config.membership.mode) {
    case "swim":
      return yield* buildSwim(config, swimTransport)
    case "heartbeat": {
      const notice = manyVotersNotice(config)
      if (notice !== undefined) yield* Effect.logWarning(notice, { event: "election.many_voters" })
      const sealed = yield* sealWithKeys(config)
      const services = yield* buildHeartbeats(config, heartbeatTransport, isInMemory ? undefined : sealed?.seal)
      return { services, swim: undefined, keyring: sealed?.keyring } satisfies StartedCluster
    }
    case "static": {
      const services = yield* Layer.build(alone(config))
      return { services, swim: undefined, keyring: undefined } satisfies StartedCluster
    }
  }
})

/** The seal of heartbeats, and the ring behind it; undefined without keys. */
const sealWithKeys = Effect.fnUntraced(function* (config: RuntimeConfig) {
  const { cluster, membership, node } = config
  if (membership.keys === undefined && membership.keys_file === undefined) return undefined
  const kept = yield* openKeys(config, yield* openStateFolder(config))
  if (kept === undefined) return undefined
  const acceptPlaintext = !arePeersProven(config)
  const seal = yield* makeHttpSeal({ cluster, self: node.id, keys: kept.keys, acceptPlaintext })
  // A new key must not reach a node in plain text, so the ring is changed when all of them seal.
  return { seal, keyring: acceptPlaintext ? undefined : yield* makeOwnKeyring(seal.keyring, kept) }
})

/** A fixed membership that exchanges no heartbeats. A call to a peer fails, because no address is known. */
const alone = ({ cluster, membership, node }: RuntimeConfig) =>
  StaticMembership.layer({
    self: node.id,
    members: membership.peers.filter(({ id }) => id !== node.id)
  }).pipe(
    Layer.provideMerge(
      HeartbeatMembership.layer({
        cluster,
        self: node.id,
        peers: [],
        interval: membership.interval,
        deadAfter: membership.deadAfter
      })
    ),
    Layer.provide(HttpTransport.layer())
  )

const buildHeartbeats = Effect.fnUntraced(function* (
  config: RuntimeConfig,
  given: Layer.Layer<HeartbeatTransport, AgentFailed> | undefined,
  seal: HttpSeal | undefined
) {
  const { cluster, election, membership, node } = config
  if (given !== undefined && seal !== undefined)
    return yield* new AgentFailed({
      key: "membership.keys_file",
      detail: "encrypts the traffic on peer.listen; a transport that your program provides needs its own encryption"
    })
  const { address, transport } = yield* given === undefined
    ? openPeerListener(config, seal)
    : Effect.map(Layer.build(given), (transport) => ({ transport, address: undefined }))
  const advertise = ownAddress(config) ?? address
  return yield* HeartbeatMembership.layer({
    cluster,
    self: node.id,
    ...(advertise === undefined ? {} : { advertise }),
    peers: membership.peers,
    openCalls: arePeersProven(config) ? [listCall.name, endedCallName] : [],
    ...(election.voters === undefined ? {} : { voters: election.voters }),
    interval: membership.interval,
    deadAfter: membership.deadAfter
  }).pipe(Layer.provide(Layer.succeedContext(transport)), Layer.build)
})

const openPeerListener = (config: RuntimeConfig, seal: HttpSeal | undefined) =>
  Layer.build(HttpTransport.layerListening({ listen: config.peer.listen, seal })).pipe(
    Effect.map((transport) => ({ transport, address: Context.get(transport, HttpListener).address })),
    Effect.mapError((error) => new AgentFailed({ key: "peer.listen", detail: error.message }))
  )
