/** Turns what a node is told at its start into the options of its parts. */
import { join } from "node:path"

import { FilePromiseStore } from "@coterie/election"
import type { LocalityOptionsInput } from "@coterie/locality"
import { HttpTransport } from "@coterie/membership/transport/http"
import { UdpTransport } from "@coterie/membership/transport/udp"
import { Duration, Effect, Layer, Schema } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { builtInFeatures } from "../../features/builtIn.ts"
import type { GivenTransports } from "../../runtime/cluster/startCluster.ts"
import { type ConfigOf, configSchema } from "../../runtime/configSchema.ts"
import { EmbeddedGroup } from "../EmbeddedGroup.ts"
import { layerDelayed } from "../Latency.ts"
import type { NodeCommand } from "../nodeProtocol.ts"
import { layerDelayedSwim } from "./delayedSwim.ts"

/** The parameters that a node gets at its start. */
export type StartNode = Extract<NodeCommand, { _tag: "Start" }>

type AgentConfig = ConfigOf<(typeof builtInFeatures)[number]>

const host = "127.0.0.1"

/** The configuration of a node's agent. */
export const agentConfig = (start: StartNode): Effect.Effect<AgentConfig, AgentFailed> => {
  const { nodes, self, stateFolder, timing } = start
  const { opsPort, peerPort } = nodes.find(({ id }) => id === self) ?? { opsPort: 0, peerPort: 0 }
  const input = {
    cluster: "dev",
    node: { id: self, stateFolder, ...(start.hasShards === true && { zone: zoneOf(self) }) },
    peer: { listen: authority(peerPort) },
    membership: {
      interval: `${timing.memberHeartbeatMillis}ms`,
      deadAfter: `${timing.deadAfterMillis}ms`,
      ...peersOf(start)
    },
    election: { lease: `${timing.leaseMillis}ms`, cooldown: `${timing.electionCooldownMillis}ms` },
    locality: {
      mode: start.onlyAdvises === true ? "advise" : "act",
      interval: `${timing.localityIntervalMillis}ms`,
      cooldown: `${timing.localityCooldownMillis}ms`,
      persistence: "0s",
      settle: "0s"
    },
    api: { ops: authority(opsPort) },
    drain: { readinessDelay: "0s" }
  }
  return Schema.decodeUnknownEffect(configSchema(builtInFeatures))(input).pipe(
    Effect.mapError(({ message }) => new AgentFailed({ key: "dev", detail: message }))
  )
}

/** The zones that go with the default round trips. */
export const zoneOf = (node: string): string => (node === "echo" ? "singapore" : node < "c" ? "amsterdam" : "frankfurt")

/** Round trips up to which the probes of one data centre have their answers in time. */
const nearMillisMax = 400

const peersOf = ({ nodes, rttMillis, swimKey }: StartNode) =>
  swimKey === undefined
    ? { mode: "heartbeat", peers: nodes.map(({ id, peerPort }) => ({ id, address: url(peerPort) })) }
    : {
        mode: "swim",
        keys: [swimKey],
        profile: Math.max(...Object.values(rttMillis)) > nearMillisMax ? "wan" : "fast",
        peers: nodes.map(({ id, peerPort }) => ({ id, address: authority(peerPort) }))
      }

/** An audience does not wait for a second opinion. */
export const localityOptions: LocalityOptionsInput = { minRounds: 1, persistenceRounds: 1 }

/** The node's voter; only the promise that its election made outlives the process. */
export const embeddedGroup = ({ self, stateFolder, timing }: StartNode) =>
  EmbeddedGroup.layer({
    lease: Duration.millis(timing.leaseMillis),
    answerTimeout: Duration.millis(timing.answerTimeoutMillis)
  }).pipe(
    Layer.provide(FilePromiseStore.layer(join(stateFolder, "group", `${self}.json`))),
    Layer.catchTag("PromiseStoreFailed", ({ message }) =>
      Layer.effectContext(new AgentFailed({ key: "dev", detail: message }))
    )
  )

/** The transports of a node's agent: every word to a peer takes one of them, and so the delay of the link. */
export const delayedTransports = (
  { nodes }: StartNode,
  { peer }: AgentConfig,
  rttTo: (node: string) => number
): GivenTransports => {
  const byAddress = new Map(nodes.map(({ id, peerPort }) => [authority(peerPort), id]))
  const delayOf = (address: string) => rttTo(byAddress.get(address.replace(/^http:\/\//, "")) ?? "")
  return {
    heartbeatTransport: layerDelayed(delayOf).pipe(
      Layer.provide(HttpTransport.layerListening({ listen: peer.listen })),
      Layer.catchTag("ListenFailed", portFailed)
    ),
    swimTransport: layerDelayedSwim(delayOf).pipe(
      Layer.provide(UdpTransport.layer(peer.listen)),
      Layer.catchTag("UdpTransportFailed", portFailed)
    )
  }
}

const portFailed = ({ message }: { readonly message: string }) =>
  Layer.effectContext(new AgentFailed({ key: "peer.listen", detail: message }))

/** Where a node listens for its peers, as host:port. */
export const peerAddress = ({ nodes }: StartNode, id: string): string =>
  authority(nodes.find((node) => node.id === id)?.peerPort ?? 0)

const authority = (port: number): string => `${host}:${port}`
const url = (port: number): string => `http://${authority(port)}`
