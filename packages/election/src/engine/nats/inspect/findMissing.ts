/** Looks for servers that the cluster misses. The others stop advertising such a server at once, but keep the route that their configuration names. */
import { Duration, Effect } from "effect"

import { silenceOf } from "../../core/silenceOf.ts"
import { within } from "../../EngineHttp.ts"
import { readPeerChain } from "../../raft/certificates.ts"
import type { Contact, NatsSurvey } from "../core/NatsSurvey.ts"
import { greet, hostAndPort } from "../greeting.ts"
import { nameOfPeer } from "../peerNames.ts"

/** Addresses that one inspection tries at most. */
export const addressesMax = 1000

/** As host:port; nothing for text that is no address. */
export const normalized = (address: string): ReadonlyArray<string> => {
  const url = URL.parse(address.includes("://") ? address : `nats://${address}`)
  return url === null ? [] : [`${url.hostname}:${hostAndPort(address).port}`]
}

/** Adds the routes that are dead, and the servers that still greet clients beside a route. It sends nothing but a TLS handshake. */
export const findMissing = Effect.fnUntraced(function* (
  survey: NatsSurvey,
  missing: ReadonlyArray<string>,
  left: Effect.Effect<Duration.Duration>
): Effect.fn.Return<NatsSurvey> {
  const servers = survey.system?.servers ?? []
  const routes = [
    ...new Set(servers.flatMap(({ data }) => data.cluster.urls ?? []).flatMap(normalized))
  ].slice(0, addressesMax)
  // The listing may have used up the time, but a refusal comes at once.
  const timeout = Duration.clamp(Duration.divideUnsafe(yield* left, 2), {
    minimum: Duration.millis(150),
    maximum: Duration.seconds(1)
  })
  // Servers of one cluster are set up alike, so a client port is as far from its route's port as it is on the others.
  const [offset = 0] = servers.flatMap(({ data: { cluster, port } }) =>
    cluster.cluster_port === undefined ? [] : [port - cluster.cluster_port]
  )
  const beside = (route: string) => normalized(route.replace(/\d+$/, (port) => String(Number(port) + offset)))
  const untried = routes
    .flatMap(beside)
    .filter((one) => !survey.contacts.some(({ address }) => address === one))
  const atOnce = { concurrency: "unbounded" } as const
  const [atRoutes, atClients] = yield* Effect.all(
    [
      Effect.forEach(routes, (route) => tryRoute(route, timeout), atOnce),
      Effect.forEach(untried, (address) => tryGreeting(address, timeout), atOnce)
    ],
    atOnce
  )
  const nameAt = (route: string) =>
    [...survey.contacts, ...atClients].find(({ address }) => beside(route).includes(address))?.info
      ?.server_name ?? route
  const dead = atRoutes.filter(({ silence }) => silence !== undefined)
  const certain = dead.filter(({ silence }) => silence?.cause !== "timedOut")
  const found = atClients.filter(
    ({ info }) =>
      info !== undefined && missing.some((one) => nameOfPeer(one, [info.server_name]) === info.server_name)
  )
  const greeted = atClients.filter(
    ({ address, info }) =>
      info !== undefined && certain.some((route) => beside(route.address).includes(address))
  )
  // A stranger beside the only dead route has taken the place of the only missing server.
  const [name, stranger] = [missing[0], greeted.find(({ info }) => info?.cluster !== survey.entry?.cluster)]
  if (name !== undefined && stranger !== undefined && missing.length === 1 && certain.length === 1)
    return {
      ...survey,
      contacts: [...survey.contacts, stranger],
      remembered: new Map([...survey.remembered, [name, stranger.address]])
    }
  return {
    ...survey,
    contacts: [...survey.contacts, ...found],
    routePorts: atRoutes.flatMap(({ address, chain, info }) =>
      info === undefined && chain.length === 0 ? [] : [{ name: info?.server_name ?? nameAt(address), chain }]
    ),
    deadRoutes: certain.length > 0 || Duration.toMillis(timeout) < 1000 ? certain : dead
  }
})

const tryGreeting = (address: string, timeout: Duration.Duration) =>
  Effect.match(within(timeout)(greet(address)), {
    onSuccess: (info): Contact => ({ address, info, silence: undefined }),
    onFailure: (failure): Contact => ({
      address,
      info: undefined,
      silence: failure._tag === "ProtocolViolation" ? undefined : silenceOf(failure)
    })
  })

/** A route port with TLS says nothing before the handshake. One without it would log ours as an error, so it gets time to speak first. */
const tryRoute = (address: string, timeout: Duration.Duration) =>
  Effect.raceFirst(
    Effect.map(tryGreeting(address, timeout), (contact) => ({ ...contact, chain: [] })),
    readPeerChain(`https://${address}`, undefined, timeout).pipe(
      Effect.delay(Duration.times(timeout, 0.3)),
      Effect.flatMap((chain) =>
        chain.length === 0
          ? Effect.never
          : Effect.succeed({ address, info: undefined, silence: undefined, chain })
      )
    )
  )
