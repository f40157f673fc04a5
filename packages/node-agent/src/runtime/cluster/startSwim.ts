/** The cluster services on SWIM: membership, and the election's heartbeats among the voters. */
import { join } from "node:path"

import {
  type Heartbeats,
  makeOwnKeyring,
  type Member,
  Membership,
  type PeerCalls,
  Swim,
  SwimHeartbeats,
  SwimMembership,
  type SwimTransport
} from "@coterie/membership"
import { UdpTransport } from "@coterie/membership/transport/udp"
import { Context, Effect, Layer } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { openStateFolder } from "../../config/files/stateFolder.ts"
import { ownAddress } from "../../config/ownAddress.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { seedsOf } from "../../config/sections/swimSeeds.ts"
import { votersOf } from "../../config/voters.ts"
import { memberLabels } from "../../peers/memberLabels.ts"
import { openKeys } from "./openKeys.ts"

/** Starts SWIM; with a transport given, nothing is opened on `peer.listen`. */
export const buildSwim = Effect.fnUntraced(function* (
  config: RuntimeConfig,
  given: Layer.Layer<SwimTransport, AgentFailed> | undefined
) {
  const { cluster, membership, node } = config
  const folder = yield* openStateFolder(config)
  const voters = votersOf(config)
  const kept = yield* openKeys(config, folder)
  const swimMembership = SwimMembership.layer({
    cluster,
    self: node.id,
    ...(kept === undefined ? { plaintext: membership.plaintext === true } : { keys: kept.keys }),
    seeds: seedsOf(config),
    metadata: memberLabels(config),
    profile: membership.profile,
    generationFile: join(folder, "generation")
  })
  const services: Context.Context<Membership | Heartbeats | PeerCalls | Swim> = yield* SwimHeartbeats.layer({
    voters: voters.length === 0 ? [node.id] : voters,
    interval: membership.interval,
    deadAfter: membership.deadAfter
  }).pipe(
    Layer.provideMerge(swimMembership),
    Layer.provide(given ?? openTransport(config)),
    Layer.build,
    Effect.catchTag("GenerationFileFailed", ({ message }) =>
      Effect.fail(new AgentFailed({ key: "node.stateFolder", detail: message }))
    )
  )
  const swim = Context.get(services, Swim)
  const keyring =
    kept === undefined || swim.keyring === undefined ? undefined : yield* makeOwnKeyring(swim.keyring, kept)
  return { services: Context.add(services, Membership, withEarlierDeaths(services)), swim, keyring }
})

/** Otherwise an agent that has restarted would call a cluster healthy in which the others miss a member. */
const withEarlierDeaths = (services: Context.Context<Membership | Swim>): Membership["Service"] => {
  const membership = Context.get(services, Membership)
  const members = Effect.zipWith(membership.members, Context.get(services, Swim).earlierDeaths, (listed, deaths) =>
    deaths.length === 0
      ? listed
      : deaths
          .filter(({ id }) => !listed.some((member) => member.id === id))
          .map(({ id, sinceMillis }): Member => ({ id, address: undefined, state: "dead", sinceMillis, metadata: {} }))
          .concat(listed)
          .toSorted((one, other) => (one.id < other.id ? -1 : 1))
  )
  return { ...membership, members }
}

const openTransport = (config: RuntimeConfig) =>
  UdpTransport.layer({ ...config.peer.listen, advertise: ownAddress(config) }).pipe(
    Layer.catchTag("UdpTransportFailed", ({ message }) =>
      Layer.effectContext(new AgentFailed({ key: "peer.listen", detail: message }))
    )
  )
